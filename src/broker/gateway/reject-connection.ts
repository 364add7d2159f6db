/**
 * Rejects a connection with a reason. The upgrade is accepted only to send that reason, because a page can't read the
 * status of a refused upgrade.
 * Runs on: main. Touches: the socket.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api, writeFailurePush } from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import { tunnelSubprotocol } from '#core/wire/protocol/tunnel-frame.js'
import { binarySubprotocol, closeCodes } from './origin-policy.js'
import { failureText } from './json-session.js'
import type { Acceptance, SocketHandler } from './transport.js'
import { refusalFrame } from './tunnel-messages.js'

const ignore: SocketHandler = { onMessage: () => undefined, onDrain: () => undefined, onClose: () => undefined }

export const shuttingDown = (): StreamBusError => new StreamBusError('SHUTTING_DOWN', 'the broker is being stopped')

export function rejectConnection(
  protocol: string | undefined,
  error: StreamBusError,
  closeCode: number = closeCodes.down,
): Acceptance {
  return {
    protocol,
    open: (socket) => {
      if (protocol === binarySubprotocol) socket.send(failureFrame(error))
      else if (protocol === tunnelSubprotocol) socket.send(refusalFrame(error))
      else socket.sendText(failureText(error))
      socket.close(closeCode, error.name)
      return ignore
    },
  }
}

function failureFrame({ code, message, remedy }: StreamBusError): Uint8Array {
  const writer = new FrameWriter(256)
  writeFailurePush(writer.begin(Api.Failure, 0, 0), { code, message: `${message}. ${remedy}` })
  writer.end()
  return writer.view()
}
