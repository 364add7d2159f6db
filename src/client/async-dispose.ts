/**
 * Supports `await using` on runtimes that lack `Symbol.asyncDispose`.
 * Runs on: main thread of clients, browsers. Touches: the classes it is given.
 */

/** Older browsers lack the symbol. Compiled `await using` code then looks for the method under this fallback name. */
export function addAsyncDispose({ prototype }: { readonly prototype: { close(): Promise<void> } }): void {
  const symbol: symbol =
    (Symbol as { readonly asyncDispose?: symbol }).asyncDispose ?? Symbol.for('Symbol.asyncDispose')
  if (symbol in prototype) return
  Object.defineProperty(prototype, symbol, {
    configurable: true,
    value(this: { close(): Promise<void> }) {
      return this.close()
    },
  })
}
