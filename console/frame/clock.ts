/**
 * The time that the page shows: the present, when it was paused or lost its broker, or the time under the pointer.
 * Runs on: browsers. Touches: a timer.
 */
import { computed, signal } from '@preact/signals'
import { spanAt } from '../store/span.js'
import { offlineSinceMs } from './session.js'

export { hourMs } from '../store/span.js'

const secondMs = signal(Date.now())
/** True while the tab is not visible. */
export const isHidden = signal(false)
/** 0 while the page is live. */
export const pausedAtMs = signal(0)
/** The time under the pointer on one of the charts, or 0 if there is none. */
export const cursorMs = signal(0)

/** The time at which all charts end. It freezes while the page is paused or offline. */
export const nowMs = computed(() => pausedAtMs.value || offlineSinceMs.value || secondMs.value)
/** The time span of the tape and the charts. */
export const spanMs = computed(() => spanAt(nowMs.value))
/** For example, "Last 5 minutes". */
export const spanName = computed(() => {
  const minutes = Math.round(spanMs.value / 60_000)
  return minutes === 60 ? 'Last hour' : `Last ${minutes} minutes`
})

/** While this is true, lists and numbers freeze, but incoming data is still collected. */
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
