<!-- @component A checkbox for a stored setting. If saving fails or is ignored, it shows the stored value again. -->
<script lang="ts">
  import { whenLoaded } from './load.svelte';

  interface Props {
    checked: boolean;
    disabled?: boolean;
    save: (checked: boolean) => Promise<unknown>;
  }
  let { checked, disabled = false, save }: Props = $props();

  async function onchange({ currentTarget: box }: { currentTarget: HTMLInputElement }) {
    await save(box.checked);
    await whenLoaded();
    box.checked = checked;
  }
</script>

<input type="checkbox" {checked} {disabled} {onchange} />
