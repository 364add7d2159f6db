/**
 * The keys that work on every page.
 * Runs on: browsers. Touches: the focus.
 */
import { isDialogOpen } from '../parts/dialog.js'
import { go } from './address.js'
import { togglePause } from './clock.js'
import { pages } from './pages.js'

export const keyTexts = (): readonly (readonly [keys: string, text: string])[] => [
  ['Ctrl K', 'Go to, or do, anything'],
  ['Space', 'Pause all numbers, and go on'],
  ['/', 'To the filter of the page'],
  ...pages.value.map(({ key, name }) => [`G ${key.toUpperCase()}`, name] as const),
  ['↑ ↓', 'Through the rows of a list; J and K do the same'],
  ['Enter', 'Open the row'],
  ['← →', 'Through the last hour, with the focus on the tape'],
  ['Esc', 'Close what is open'],
  ['?', 'This list'],
]

/** A key pressed within this time after G selects a page. */
const secondKeyMs = 1200
let leaderMs = Number.NEGATIVE_INFINITY

export function listenForKeys(openPalette: () => void): void {
  addEventListener('keydown', (event) => {
    if ((event.ctrlKey || event.metaKey) && event.key.toLowerCase() === 'k') {
      event.preventDefault()
      if (!isDialogOpen()) openPalette()
      return
    }
    if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented || isDialogOpen()) return
    if (pressed(event.key, event.target instanceof Element ? event.target : document.body)) event.preventDefault()
  })
}

/** Handles a key press, and returns whether the key has a meaning here. */
function pressed(key: string, target: Element): boolean {
  if (key === 'Escape') {
    const close = document.querySelector<HTMLElement>('.pane [aria-keyshortcuts="Escape"]')
    close?.click()
    const isTyping = target instanceof HTMLElement && target.matches('input, textarea, select')
    if (isTyping) target.blur()
    // By default the browser would clear a search field while its filter stayed active.
    return close !== null || isTyping
  }
  if (target.closest('input, textarea, select') !== null) return false
  if (key === 'ArrowDown' || key === 'j') return moveToRow(target, 1)
  if (key === 'ArrowUp' || key === 'k') return moveToRow(target, -1)
  if (key === ' ' && target.closest('a, button, summary, [role="button"]') === null) {
    togglePause()
    return true
  }
  if (key === '/') {
    const filter = document.querySelector<HTMLInputElement>('#filter')
    filter?.focus()
    return filter !== null
  }
  if (key === '?') {
    go('/settings/keys')
    return true
  }
  return leads(key)
}

function leads(key: string): boolean {
  const isSecond = performance.now() - leaderMs < secondKeyMs
  leaderMs = key === 'g' && !isSecond ? performance.now() : Number.NEGATIVE_INFINITY
  const page = isSecond ? pages.value.find((one) => one.key === key) : undefined
  if (page !== undefined) go(`/${page.path}`)
  return page !== undefined
}

/** Focuses the next row's link or button, or the first row's if the focus is outside the list. */
function moveToRow(target: Element, step: 1 | -1): boolean {
  const rows = Array.from(document.querySelectorAll('main .body .row, main tbody tr'))
    .filter((row) => row.querySelector('a, button') !== null)
    .sort((a, b) => a.getBoundingClientRect().top - b.getBoundingClientRect().top)
  const current = target.closest('.row, tbody tr')
  const index = current === null ? -1 : rows.indexOf(current)
  const next = index < 0 ? rows[0] : rows[index + step]
  next?.querySelector<HTMLElement>('a, button')?.focus()
  return next !== undefined
}
