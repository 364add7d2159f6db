/**
 * Controls what `console.log` shows for a client and its parts in Node.js: the server and the state, but never the
 * connection's token or keys.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */

/** The method that console.log calls. */
export const inspect = Symbol.for('nodejs.util.inspect.custom')

/** The arguments that Node.js passes to that method. */
export type InspectArguments = [depth: number, options: unknown, show: (value: unknown, options: unknown) => string]

/** Formats an object like `Client { server: '127.0.0.1:9400', state: 'connected' }`. */
export function inspectAs(name: string, facts: object, [, options, show]: InspectArguments): string {
  return `${name} ${show(facts, options)}`
}
