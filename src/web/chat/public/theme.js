// Runs before the first paint, so that the page does not flash in the other theme.
try {
  document.documentElement.dataset.theme = JSON.parse(localStorage.getItem('ringset theme'))
} catch {
  // The storage is blocked: the theme of the system applies.
}
