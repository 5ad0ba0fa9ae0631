<!-- @component The dialog that leads to another database. -->
<script lang="ts">
  import Databases from './Databases.svelte';
  import Dialog from './lib/Dialog.svelte';
</script>

<Dialog title="Switch database" narrow><Databases /></Dialog>
