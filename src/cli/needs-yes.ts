/**
 * The error of a command that would destroy something, and can't ask first.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visibleInLine } from '#core/base/text/safe-text.js'

export function needsYes(action: string, note = ''): StreamBusError {
  const remedy = `To ${visibleInLine(action)}, add --yes. ${visibleInLine(note)}`.trim()
  return new StreamBusError('USAGE', 'nothing was done', { remedy })
}
