/**
 * Sends a write to a stream together with its request's trace context, and reports its span.
 * Runs on: main. Touches: the stream, the tracer.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { AppendToStream, CreateStream, StreamOutcome } from '#core/coordinators/streams/stream-commands.js'
import type { FrontEndServices } from '../front-end-services.js'
import { traceHeadersOf } from '../tracing/request-headers.js'
import type { StoredStream } from './stored-stream.js'
import { accepted } from './stream-errors.js'

export function writeTraced(
  { context }: FrontEndServices,
  stream: StoredStream,
  command: CreateStream | AppendToStream,
): Promise<StreamOutcome> {
  const traceHeaders = traceHeadersOf(stream.caller, context.config)
  if (traceHeaders.length === 0) return stream.ask(command)
  const spans = context.router.tracer?.beginWith(stream.caller, stream.partitionId, traceHeaders)
  return stream.ask({ ...command, traceHeaders }).then((outcome) => {
    try {
      const { kind, state } = accepted(stream.path, outcome)
      if (kind === 'created' || kind === 'appended') spans?.end(0, state.lastOffset)
    } catch (error) {
      spans?.end(StreamBusError.from(error).code, -1)
    }
    return outcome
  }, spans?.fail)
}
