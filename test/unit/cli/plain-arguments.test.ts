/**
 * Which arguments a broker is started with without the whole command line: what it does with them is what that does.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { parseBrokerArguments } from '#src/cli/plain-arguments.js'
import { buildProgram } from '#src/cli/program.js'

/** The options that the whole command line runs a broker with; else `refused`, or the name of another command. */
function wholeProgramRuns(argv: readonly string[]): object | string {
  const program = buildProgram({ name: 'streambus', typed: 'streambus', isJson: false, end: () => {} })
  let outcome: object | string = 'refused'
  const broker = program.commands.find((command) => command.name() === 'broker')!
  for (const command of [program, broker, ...broker.commands]) {
    command.configureOutput({ writeErr: () => {}, writeOut: () => {} })
    command.exitOverride()
  }
  for (const command of broker.commands) command.action(() => void (outcome = command.name()))
  broker.action((options: object) => void (outcome = { ...options }))
  try {
    program.parse(argv, { from: 'user' })
  } catch {
    return 'refused'
  }
  return outcome
}

describe('parseBrokerArguments', () => {
  it('takes a broker with a file, a port and a folder, or without', () => {
    expect(parseBrokerArguments(['broker'])).to.deep.equal({})
    expect(parseBrokerArguments(['broker', '--port=0', '--data-folder', 'd', '-c', 'a.yaml'])).to.deep.equal({
      config: 'a.yaml',
      port: 0,
      dataFolder: 'd',
    })
    for (const argv of [
      ['broker', '--config', 'a b.yaml'],
      ['broker', '-c', 'a b.yaml'],
      ['broker', '-ca b.yaml'],
      ['broker', '--config=a b.yaml'],
    ]) {
      expect(parseBrokerArguments(argv), argv.join(' ')).to.deep.equal({ config: 'a b.yaml' })
    }
  })

  it('leaves everything else to the whole command line', () => {
    for (const line of [
      '',
      'topic',
      'brokers',
      'broker --help',
      'broker config',
      'broker config get',
      'broker --config',
      'broker --config=',
      'broker --config --json',
      'broker --config a.yaml --json',
      'broker --json',
      'broker a.yaml',
      'broker --conf a.yaml',
      'broker --port',
      'broker --port 65536',
      'broker --port x',
      'broker --data-folder -d',
      '--json broker',
    ]) {
      expect(parseBrokerArguments(line === '' ? [] : line.split(' ')), line).to.equal(undefined)
    }
  })

  it('reads what it takes as the whole command line does', async () => {
    const word = fc.constantFrom('--port', '--data-folder', '--config', '-c', '--config=a', '--port=9401', 'a', '9401')
    const other = fc.constantFrom(
      '--',
      '-',
      '',
      '--config=-a',
      '-ca',
      '-c=a',
      '--server',
      '--help',
      'a=b',
      'config',
      'get',
    )
    const rest = fc.array(fc.oneof(word, word, other, fc.string({ maxLength: 4 })), { maxLength: 4 })
    await fc.assert(
      fc.property(rest, (args) => {
        const argv = ['broker', ...args]
        const plain = parseBrokerArguments(argv)
        if (plain !== undefined) expect(wholeProgramRuns(argv)).to.deep.equal(plain)
      }),
      { numRuns: 500 },
    )
  })
})
