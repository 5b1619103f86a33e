// The place of the open key: beside the list in a wide window, and else below its row.

const pane = document.getElementById('pane');
/** `style.css` has the same width. */
const wide = matchMedia('(min-width: 75rem)');
let open = null;

/** @param close is called when another key takes the place */
export function openPane(view, row, close) {
  open?.close();
  closePane();
  open = { view, row, close };
  place();
}

/** Closes the pane, or only if it shows `view`. */
export function closePane(view = open?.view) {
  if (view !== open?.view) return;
  view?.remove();
  open = null;
}

export function closePaneOfRemovedRow() {
  if (open && !open.row.isConnected) closePane();
}

function place() {
  if (open) (wide.matches ? pane : open.row).append(open.view);
}

wide.addEventListener('change', place);
