/**
 * AcceptCodecs: which compressed batches the connection can read. Others are unpacked for it.
 * Runs on: front-end threads. Touches: the connection.
 */
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { codecBits } from '../compression/plain-batches.js'
import { type Operation, writeNothing } from './operation.js'

export const acceptCodecs: Operation<codecs.AcceptCodecsRequest, Record<string, never>> = {
  name: 'AcceptCodecs',
  read: codecs.readAcceptCodecsRequest,
  write: writeNothing,
  run(services, caller, { codecs: names }) {
    services.admission.admit(caller, 'AcceptCodecs')
    caller.readableCodecs = codecBits(names)
    return {}
  },
}
