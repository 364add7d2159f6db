/**
 * Pages load parts of the client when they first use them. This explains what to do when a part is missing.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export function loadPart<Part>(importing: Promise<Part>): Promise<Part> {
  return importing.catch((cause: Error) => {
    throw new StreamBusError('USAGE', `a part of the client can't be loaded: ${cause.message}`, {
      cause,
      remedy: 'Serve all files of the folder dist/ of streambus-client, not browser.js alone.',
    })
  })
}
