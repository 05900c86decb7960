import type { Page } from '@ringset/tools/playwright.ts'

/** These float above other controls by design, and only for a moment. */
const floating =
  '.to-end, .skipped, .notice, .completions, .message-tools, .call-cards, .reply-below'

const script = `(() => {
  if (!document.querySelector('.messenger')) return []
  const faults = []
  const { scrollHeight, scrollWidth, clientHeight, clientWidth } = document.documentElement
  if (scrollHeight > clientHeight || scrollWidth > clientWidth)
    faults.push('the document scrolls: ' + scrollWidth + ' x ' + scrollHeight)
  const nameOf = element => element.outerHTML.slice(0, 140)
  const isInside = (box, x, y) => box.left < x && x < box.right && box.top < y && y < box.bottom
  const front = [...document.querySelectorAll('dialog[open], [popover]:popover-open')].at(-1)
  for (const control of (front ?? document).querySelectorAll('a[href], button, input, select, textarea')) {
    const [box] = control.getClientRects()
    if (!control.checkVisibility({ opacityProperty: true, visibilityProperty: true })) continue
    if (!box || box.width < 2 || getComputedStyle(control).pointerEvents === 'none') continue
    const [x, y] = [box.left + box.width / 2, box.top + box.height / 2]
    let isScrolled = false
    let isAway = false
    for (let part = control.parentElement; !part.matches('.messenger, body'); part = part.parentElement) {
      if (getComputedStyle(part).overflowY === 'visible') continue
      isScrolled = true
      const frame = part.getBoundingClientRect()
      isAway ||= !isInside(frame, x, y - 1) || !isInside(frame, x, y + 1)
      if (part.matches('dialog, [popover]')) break
    }
    if (isAway) continue
    const isCut = box.left < -1 || box.top < -1 || box.right > clientWidth + 1 || box.bottom > clientHeight + 1
    const top = document.elementFromPoint(x, y)
    if (!top || (isCut && !isScrolled)) faults.push('outside the window: ' + nameOf(control))
    else if (!control.contains(top) && top.closest('label')?.control !== control && !top.closest('${floating}'))
      faults.push(nameOf(control) + ' is covered by ' + nameOf(top))
  }
  return faults
})()`

/**
 * The chat page's current layout defects: the document itself scrolls, or a control is covered or
 * outside the window. A control that is scrolled out of its list is not a defect.
 */
export function layoutFaults(page: Page): Promise<string[]> {
  return page.evaluate<string[]>(script)
}
