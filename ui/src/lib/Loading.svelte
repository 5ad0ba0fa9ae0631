<!-- @component Stands in for what is being read. It appears late, so that a quick answer does not flicker. -->
<script lang="ts"></script>

<p class="empty">Loading…</p>

<style>
  p {
    animation: late 0.2s step-end;
  }
  @keyframes late {
    from {
      visibility: hidden;
    }
  }
</style>
