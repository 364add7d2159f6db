/**
 * Unanswered requests, indexed by their sequential numbers.
 * Runs on: main, clients, browsers. Touches: nothing.
 *
 * This avoids a Map. A Map whose keys come and go allocates a new table every few dozen keys, and each old table
 * retains the new one and its contents. Once an old table survives a young-generation collection, all later ones do
 * too. That keeps every request, batch and buffer alive until the next full collection. At 50,000 requests a second, it
 * causes pauses of 6 to 19 ms eight times a second.
 */
const minPlaces = 256
const maxPlaces = 65_536

/** The number of places is a power of two. A request's place is its number modulo that count. */
export class RequestsByNumber<Request> {
  private requests = emptyPlaces<Request>(minPlaces)
  private numbers = new Uint32Array(minPlaces)
  /** Requests that waited so long that a later request took their place. */
  private readonly overtaken = new Map<number, Request>()
  private inPlaces = 0
  private lastNumber = 0

  get count(): number {
    return this.inPlaces + this.overtaken.size
  }

  get(number: number): Request | undefined {
    const place = this.placeOf(number)
    return this.numbers[place] === number && this.requests[place] !== undefined
      ? this.requests[place]
      : this.overtaken.get(number)
  }

  /** `number` is an unused uint32 that comes after the last one. It may skip numbers. */
  add(number: number, request: Request): void {
    if (this.inPlaces * 2 > this.requests.length && this.requests.length < maxPlaces) this.grow()
    this.lastNumber = number
    this.put(number, request)
  }

  private put(number: number, request: Request): void {
    const place = this.placeOf(number)
    const earlier = this.requests[place]
    if (earlier === undefined) this.inPlaces++
    else this.overtaken.set(this.numbers[place]!, earlier)
    this.requests[place] = request
    this.numbers[place] = number
  }

  private grow(): void {
    const { requests, numbers } = this
    this.requests = emptyPlaces(requests.length * 2)
    this.numbers = new Uint32Array(requests.length * 2)
    this.inPlaces = 0
    for (const [place, request] of requests.entries()) if (request !== undefined) this.put(numbers[place]!, request)
  }

  /** Removes and returns the request, or returns undefined if there is none. */
  take(number: number): Request | undefined {
    const place = this.placeOf(number)
    const request = this.requests[place]
    if (request !== undefined && this.numbers[place] === number) {
      this.requests[place] = undefined
      this.inPlaces--
      return request
    }
    const overtaken = this.overtaken.get(number)
    if (overtaken !== undefined) this.overtaken.delete(number)
    return overtaken
  }

  /** All of them, in the order in which they were added. */
  all(): Request[] {
    // Numbers wrap at 2^32, so the oldest request is the one furthest behind the last.
    const behind = (number: number): number => (this.lastNumber - number) >>> 0
    const found: [number: number, request: Request][] = [...this.overtaken]
    for (const [place, request] of this.requests.entries()) {
      if (request !== undefined) found.push([this.numbers[place]!, request])
    }
    return found.sort(([a], [b]) => behind(b) - behind(a)).map(([, request]) => request)
  }

  clear(): void {
    this.requests = emptyPlaces(minPlaces)
    this.numbers = new Uint32Array(minPlaces)
    this.overtaken.clear()
    this.inPlaces = 0
  }

  private placeOf(number: number): number {
    return number & (this.requests.length - 1)
  }
}

function emptyPlaces<Request>(count: number): (Request | undefined)[] {
  return new Array<Request | undefined>(count).fill(undefined)
}
