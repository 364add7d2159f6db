/**
 * Fails unless a test follows every command and option that the tools for recovery suggest. `--list` prints them.
 * test/archive/remedies/operator.ts has the function `follow`, which runs a remedy as it was printed.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { followedIn, messagesIn, problemsOf } from './messages.js'

/** The sources of `backup`, `restore`, `region`, `topic undelete`, `cluster recover-*` and `doctor`. */
const sources: Readonly<Record<string, RegExp>> = {
  'native-free-core/archive': /./,
  'workers/archive': /./,
  'src/cli': /^needs-yes\.ts$/,
  'src/cli/archive': /./,
  'src/cli/doctor': /./,
  'src/cli/commands': /^(backup|restore|region|doctor|recover-|cluster-recover-)/,
  'src/broker/cluster': /recover/,
}

function filesIn(folder: string, pattern: RegExp): [path: string, source: string][] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  const paths = names.filter((name) => name.endsWith('.ts') && pattern.test(name)).map((name) => `${folder}/${name}`)
  return paths.sort().map((path) => [path, readFileSync(path, 'utf8')])
}

const messages = Object.entries(sources).flatMap((entry) => filesIn(...entry).flatMap((file) => messagesIn(...file)))
const followed = filesIn('test/archive/remedies', /\.test\.ts$/).flatMap((file) => followedIn(...file))
if (process.argv.includes('--list')) for (const { place, text } of messages) console.log(`${place}: ${text}`)
const problems = problemsOf(messages, followed)
for (const problem of problems) console.error(problem)
if (problems.length > 0) console.error('Bring each about in a test of test/archive/remedies, and follow it there.')
else console.log(`tests follow all ${messages.length} messages that name a command or an option`)
process.exitCode = problems.length > 0 ? 1 : 0
