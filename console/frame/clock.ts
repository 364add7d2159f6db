/**
 * The moment that the page shows: now, the time at which it was paused or lost its broker, or what is under the
 * pointer.
 * Runs on: browsers. Touches: a timer.
 */
import { computed, signal } from '@preact/signals'
import { spanAt } from '../store/span.js'
import { offlineSinceMs } from './session.js'

export { hourMs } from '../store/span.js'

const secondMs = signal(Date.now())
/** The tab is not in sight. */
export const isHidden = signal(false)
/** 0: the page is live. */
export const pausedAtMs = signal(0)
/** The moment under the pointer on one of the charts; 0: there is none. */
export const cursorMs = signal(0)

/** Where all charts end. It stands still while the page is paused, or offline. */
export const nowMs = computed(() => pausedAtMs.value || offlineSinceMs.value || secondMs.value)
/** What the tape and the charts cover. */
export const spanMs = computed(() => spanAt(nowMs.value))
/** "Last 5 minutes". */
export const spanName = computed(() => {
  const minutes = Math.round(spanMs.value / 60_000)
  return minutes === 60 ? 'Last hour' : `Last ${minutes} minutes`
})
/** What number columns show. */
export const shownMs = computed(() => cursorMs.value || nowMs.value)

/** Lists and numbers stand still; what comes is still collected. */
export const isStill = computed(() => pausedAtMs.value > 0)

export function togglePause(): void {
  if (offlineSinceMs.value > 0) return
  secondMs.value = Date.now()
  pausedAtMs.value = pausedAtMs.value > 0 ? 0 : Date.now()
}

/** All numbers change together, once a second. */
export function startClock(): void {
  document.addEventListener('visibilitychange', () => {
    isHidden.value = document.hidden
  })
  setInterval(() => {
    if (!document.hidden) secondMs.value = Date.now()
  }, 1000)
}
