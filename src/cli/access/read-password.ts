/**
 * Reads a password from a file, from standard input, or at a prompt that doesn't show it.
 * Runs on: main. Touches: the file, stdin, stderr.
 */
import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { settingsText } from '#core/base/text/text-reader.js'
import { readInput } from './read-input.js'

const maxBytes = 4096

export async function readPassword(file: string | undefined): Promise<string> {
  const source = file ?? 'the input'
  const text = file === undefined && process.stdin.isTTY ? await ask() : settingsText(await bytesOf(file), source)
  const [password, surplus] = text.split('\n').filter((line) => line.trim() !== '')
  if (password === undefined) throw usage(`${source} has no password`)
  if (surplus !== undefined) throw usage(`${source} has several lines`)
  if (/[\p{Cc}\ufffd]/u.test(password)) throw usage('the password has a control character, or is not UTF-8')
  // `echo secret > file` on Windows writes a space that nobody means.
  if (password !== password.trim()) throw usage('the password begins or ends with a space')
  return password
}

async function bytesOf(file: string | undefined): Promise<Buffer> {
  const bytes = await readInput(file, maxBytes)
  if (bytes === undefined) throw usage(`the password has more than ${maxBytes} bytes`)
  return bytes
}

async function ask(): Promise<string> {
  const output = new Writable({ write: (_chunk, _encoding, done) => done() })
  const prompt = createInterface({ input: process.stdin, output, terminal: true, historySize: 0 })
  const lines = prompt[Symbol.asyncIterator]()
  const answerTo = async (question: string): Promise<string> => {
    process.stderr.write(question)
    const line = await lines.next()
    process.stderr.write('\n')
    if (line.done === true) throw usage('nothing was done', '')
    return line.value
  }
  try {
    const password = await answerTo('New password: ')
    if (password === (await answerTo('Repeat it: '))) return password
    throw usage('the two passwords differ', 'Try again.')
  } finally {
    prompt.close()
  }
}

function usage(message: string, remedy = 'Give the password alone, on one line.'): StreamBusError {
  return new StreamBusError('USAGE', message, { remedy })
}
