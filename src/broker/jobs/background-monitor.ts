/**
 * Owns the budget for background work, and reports how much that work gives way.
 * Runs on: main. Touches: the budget (reads), the log.
 */
import { BackgroundBudget, type BackgroundWork, backgroundWork } from '#core/threads/mailbox/background-budget.js'
import type { ScrapedSample } from '#core/threads/metrics/prometheus.js'

const settings: Readonly<Record<BackgroundWork, string>> = {
  backup: 'archiveBytesPerSecond',
  compaction: 'compactionBytesPerSecond',
  'catch-up': 'catchUpBytesPerSecond on the broker that is behind',
}
const allWork = Object.keys(backgroundWork) as BackgroundWork[]

export class BackgroundMonitor {
  readonly budget: BackgroundBudget
  private readonly warn: (message: string) => void
  private overdue: readonly BackgroundWork[] = []

  constructor(warn: (message: string) => void, nowMs = (): number => Number(process.hrtime.bigint()) / 1e6) {
    this.warn = warn
    this.budget = new BackgroundBudget(nowMs)
  }

  tick(): void {
    const overdue = allWork.filter((work) => this.budget.isOverdue(work))
    for (const work of overdue) {
      if (this.overdue.includes(work)) continue
      this.warn(
        `a ${work} has lost ${backgroundWork[work].maxDelayMs / 1000} s by giving way to producers, so it now runs ` +
          `at full speed. If producers wait too long, lower ${settings[work]}.`,
      )
    }
    this.overdue = overdue
  }

  samples(): ScrapedSample[] {
    const { budget } = this
    return allWork.flatMap((work): ScrapedSample[] => [
      { name: 'streambus_background_delay_seconds_total', labels: { work }, value: budget.totalDelayMs(work) / 1000 },
      { name: 'streambus_background_overdue', labels: { work }, value: Number(budget.isOverdue(work)) },
    ])
  }
}
