/**
 * The runs of a window, ordered by offset. They are kept in short arrays, because removing one from the front of an
 * array of 100,000 takes 0.1 ms.
 * Runs on: shard workers. Touches: itself.
 */
import type { JobRun } from './job-run.js'

const maxPageRuns = 256

/** Returns the index of the first item that ends after `offset`. */
function indexAfter<Item>(items: readonly Item[], offset: number, endOf: (item: Item) => number): number {
  let [low, high] = [0, items.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (endOf(items[middle]!) <= offset) low = middle + 1
    else high = middle
  }
  return low
}

const endOfRun = (run: JobRun): number => run.endOffset
const endOfPage = (page: readonly JobRun[]): number => page[page.length - 1]!.endOffset

export class RunList {
  /** No page is empty. */
  private readonly pages: JobRun[][] = []

  get first(): JobRun | undefined {
    return this.pages[0]?.[0]
  }

  get last(): JobRun | undefined {
    return this.pages.at(-1)?.at(-1)
  }

  /** Returns the first run that ends after `offset`. */
  firstFrom(offset: number): JobRun | undefined {
    const page = this.pages[indexAfter(this.pages, offset, endOfPage)]
    return page?.[indexAfter(page, offset, endOfRun)]
  }

  /** Returns up to `count` runs, beginning with the first that ends after `offset`. */
  slice(offset: number, count: number): JobRun[] {
    const { pages } = this
    const found: JobRun[] = []
    for (let at = indexAfter(pages, offset, endOfPage); at < pages.length && found.length < count; at++) {
      const first = indexAfter(pages[at]!, offset, endOfRun)
      found.push(...pages[at]!.slice(first, first + count - found.length))
    }
    return found
  }

  all(): JobRun[] {
    return this.slice(-1, Number.POSITIVE_INFINITY)
  }

  /** The run must overlap no other. */
  add(run: JobRun): void {
    const { pages } = this
    const at = Math.min(indexAfter(pages, run.offset, endOfPage), pages.length - 1)
    const page = pages[at]
    if (page === undefined) return void pages.push([run])
    const index = indexAfter(page, run.offset, endOfRun)
    if (index === page.length) page.push(run)
    else page.splice(index, 0, run)
    if (page.length > maxPageRuns) pages.splice(at + 1, 0, page.splice(maxPageRuns / 2))
  }

  delete(run: JobRun): void {
    const { pages } = this
    const at = indexAfter(pages, run.offset, endOfPage)
    const page = pages[at]!
    if (page[0] === run) page.shift()
    else page.splice(indexAfter(page, run.offset, endOfRun), 1)
    if (page.length === 0) pages.splice(at, 1)
    // Otherwise a few slow jobs would each keep a page.
    else if (at > 0 && pages[at - 1]!.length + page.length <= maxPageRuns / 2) {
      pages[at - 1]!.push(...page)
      pages.splice(at, 1)
    }
  }
}
