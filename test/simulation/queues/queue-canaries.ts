/**
 * Mistakes that the simulation of queues must find. Each name begins with the invariant that it breaks.
 * Runs on: the process that simulates. Touches: prototypes of the product's classes, and puts them back.
 */
import { FeedOrders } from '#core/coordinators/share/feed-orders.js'
import { JobWindow } from '#core/coordinators/share/job-window.js'
import { Locks } from '#core/coordinators/share/locks.js'
import type { ScanOrder } from '#core/coordinators/share/messages.js'
import { ScanResults } from '#core/coordinators/share/scan-results.js'
import { ShareCoordinator } from '#core/coordinators/share/share-coordinator.js'
import { ShareGroup } from '#core/coordinators/share/share-group.js'
import { Watchers } from '#core/coordinators/share/watchers.js'
import { Findings } from '#core/frontend/queues/log-scanner.js'
import { patch } from '../canaries.js'

type Canary = () => () => void

/** `instead` gets the object, the real method bound to it, and the arguments. */
function replacing<Owner extends object>(
  { prototype }: { prototype: Owner },
  name: string,
  instead: (owner: Owner, real: (...args: any[]) => any, ...args: any[]) => unknown,
): Canary {
  return () =>
    patch(prototype, name, (real) => {
      return function (this: Owner, ...args: unknown[]): unknown {
        return instead(this, real.bind(this) as (...args: any[]) => unknown, ...args)
      }
    })
}

function ordering(wrong: Partial<ScanOrder>): Canary {
  return replacing(FeedOrders, 'order', (owner, real, ...args) => {
    const ticket = real(...args)
    Object.assign(owner['unsent'].scans.at(-1)!, wrong)
    return ticket
  })
}

export const queueCanaries: Readonly<Record<string, Canary>> = {
  '1-time-cursor-passes-skipped-jobs': replacing(ScanResults, 'ofDueIndex', (_, real, group, window, result) => {
    window.skipped = undefined
    real(group, window, result)
  }),
  '1-overtaken-scan-counts': replacing(ScanResults, 'ofLog', (_, real, group, window, result, hadDelays) => {
    real(group, window, { ...result, due: window.cursors.due }, hadDelays)
  }),
  '1-scan-outlives-its-cursor': replacing(FeedOrders, 'giveUpStock', (_, real, window) => {
    const { logTicket, dueTicket } = window.feed
    real(window)
    Object.assign(window.feed, { logTicket, dueTicket })
  }),
  '1-workers-are-not-woken': replacing(Watchers, 'notify', () => undefined),
  '2-acceptance-is-stored-lazily': replacing(ShareCoordinator, 'answer', (owner, real, request) => {
    const answer = real(request)
    if (answer?.length < 20) owner['mustStore'] = false
    return answer
  }),
  '2-time-cursor-stays': replacing(ScanResults, 'ofDueIndex', (_, real, group, window, result) => {
    const { due } = window.cursors
    real(group, window, result)
    window.cursors.due = due
  }),
  '3-stale-receipts-count': replacing(Locks, 'take', (owner, real, asked) => {
    const group = owner['parts'].named(asked.group)
    for (const one of asked.settlements) {
      for (const range of one.ranges) range.lock = group.windowAt(one)?.runAt(range.offset)?.lock ?? range.lock
    }
    return real(asked)
  }),
  '3-locks-end-with-a-failover': replacing(ShareGroup, 'load', (_, real, stored, steadyMs) => {
    real(stored, steadyMs - 60_000)
  }),
  '3-lines-are-lost-in-loading': replacing(JobWindow, 'load', (owner, real, runs) => {
    real(runs)
    owner['lines'].clear()
  }),
  '4-neighbours-become-letters': replacing(Locks, 'lose', (_, real, group, window, run) => {
    real(group, window, Object.assign(run, { isAlone: true }))
  }),
  '4-lost-attempts-are-not-counted': replacing(Locks, 'lose', (_, real, group, window, run) => {
    real(group, window, Object.assign(run, { ending: 'giveBack' }))
  }),
  '5-backoffs-end-early': replacing(JobWindow, 'endBackoffs', (_, real, nowMs) => real(nowMs + 200)),
  '5-early-jobs-do-not-wait': replacing(Findings, 'addRecords', (owner, real, reader, lastOffset) => {
    Object.assign(owner, { order: { ...owner['order'], hasDelays: false }, nowMs: Number.POSITIVE_INFINITY })
    real(reader, lastOffset)
  }),
  '5-aborted-records-are-jobs': ordering({ isCommitted: false }),
  '6-failed-letters-count-as-stored': replacing(FeedOrders, 'lettersStored', (_, real, asked) => {
    real({ ...asked, stored: Array.from({ length: 100 }, (_item, index) => index) })
  }),
  '6-due-jobs-stay-counted-as-delayed': replacing(ScanResults, 'ofDueIndex', (_, real, group, window, result) => {
    real(group, window, result)
    window.cursors.delayedCount += result.ranges.length
  }),
  '7-rest-of-a-split-is-not-stored': replacing(JobWindow, 'split', (owner, real, run, count) => {
    const front = real(run, count)
    if (front !== run) (owner['owner'] as ShareGroup)['changes'].get(owner)!.runs.delete(run)
    return front
  }),
  '7-windows-have-no-limit': replacing(ShareGroup, 'windowShare', () => 100_000),
}
