/**
 * Advice for people at a command line.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { commandLineRemedyOf } from '#src/cli/command-line-remedies.js'
import { typedFor } from '#src/cli/environment.js'
import { withTimeoutAdvice } from '#src/cli/timeout-advice.js'
import { nodeCauseOf } from '#src/client/platform/node-errors.js'

describe('the advice of a failed command', () => {
  it('names options, where the library names arguments', () => {
    const error = new StreamBusError('AUTHENTICATION_REQUIRED', 'no token')
    expect(error.remedy).to.include('connect({ token })').and.not.include('--')
    expect(commandLineRemedyOf(error, 'streambus')).to.include('--token-file')
  })

  it('explains --token and --token-file when the broker rejects a token', () => {
    const remedy = commandLineRemedyOf(new StreamBusError('SASL_AUTHENTICATION_FAILED', 'no'), 'streambus')
    expect(remedy).to.include('--token-file takes a file').and.include('`streambus token create`')
  })

  it('is the one that the error brings, if it brings one', () => {
    expect(commandLineRemedyOf(new StreamBusError('USAGE', 'no', { remedy: 'Answer y.' }), 'streambus')).to.equal(
      'Answer y.',
    )
  })

  it('is that of the error table for everything else', () => {
    const { remedy } = errorTable.SHUTTING_DOWN
    expect(commandLineRemedyOf(new StreamBusError('SHUTTING_DOWN', 'bye'), 'streambus')).to.equal(remedy)
  })

  it('fits the command that timed out', () => {
    const error = new StreamBusError('REQUEST_TIMED_OUT', 'late')
    const adviceOf = (command: string) => StreamBusError.from(withTimeoutAdvice(error, command, 'wide', 'sb')).remedy
    expect(adviceOf('topic create')).to.match(/may still finish.*: sb topic describe wide$/)
    expect(adviceOf('topic list')).to.match(/busy.*: sb cluster status$/)
  })

  it('is to start a broker only when this machine refuses the connection', () => {
    const adviceOf = (address: string) => {
      const { remedy } = nodeCauseOf(Object.assign(new Error('refused'), { code: 'ECONNREFUSED', address }), false)
      return commandLineRemedyOf(new StreamBusError('NETWORK_EXCEPTION', '', { remedy }), 'streambus --server h:1')
    }
    expect(adviceOf('127.0.0.1')).to.contain('`streambus broker`')
    expect(adviceOf('10.0.0.2')).to.contain('host: 0.0.0.0').and.not.contain('npm start')
  })

  it('has commands that reach the same broker as the one that failed', () => {
    const typed = typedFor('npx streambus-cli', { server: 'h:1', token: 'secret', tlsCa: 'my ca.pem' })
    const error = new StreamBusError('USAGE', 'no', { remedy: 'See `streambus group list`.' })
    const command = "npx streambus-cli --server h:1 --tls-ca 'my ca.pem' group list"
    expect(commandLineRemedyOf(error, typed)).to.equal(`See \`${command}\`.`)
  })

  it('never comes from the library with an option of the command line', () => {
    for (const { remedy } of Object.values(errorTable)) expect(remedy).not.to.match(/(^|\s)--[a-z]|STREAMBUS_/)
  })
})
