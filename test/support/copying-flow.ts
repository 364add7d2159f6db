/**
 * A flow that takes each value along every path on which it could change.
 * Runs on: the test process. Touches: nothing.
 */
import { type FlowTest, testFlow } from '#src/client/flow/index.js'
import { bytes, type Codec } from '#src/client/index.js'

const paths = ['copy', 'rekeyed', 'state', 'delayed', 'rebuilt']

const rebuilt = (value: any): unknown =>
  Object.prototype.toString.call(value) === '[object Object]' ? { ...value } : value

export class CopyingFlow {
  private readonly test: FlowTest

  constructor(value: Codec<any>) {
    this.test = testFlow(
      (app) => {
        const input = app.from({ name: 'in', value })
        const stored = input.process('own', {
          eachRecord(one, state) {
            state.set(one)
            state.emit(state.get())
          },
        })
        const streams = [input, input.keyBy('by', () => 'k'), stored, input.delay('wait', 0), input.map(rebuilt)]
        for (const [index, stream] of streams.entries()) stream.to({ name: paths[index], value })
      },
      { encryption: false },
    )
  }

  /** Returns the output of each path. */
  copiesOf(sent: Uint8Array | string): Buffer[] {
    this.test.send({ name: 'in', value: bytes }, { key: 'k', value: Buffer.from(sent) })
    return paths.map((name) => Buffer.from(this.test.read({ name, value: bytes })[0].value))
  }
}
