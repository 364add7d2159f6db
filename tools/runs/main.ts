/**
 * `npm run chaos`, `npm run simulate` and `npm run fuzz`. The chosen run starts in this process, so it gets the signals
 * and sets the exit code.
 */
import { fileURLToPath } from 'node:url'
import { chooseRun } from './choose-run.js'

const [script, ...args] = process.argv.slice(2)
const choice = chooseRun(script, args)
if (choice.kind === 'run') {
  const program = new URL(`../../${choice.program}`, import.meta.url)
  process.argv = [process.execPath, fileURLToPath(program), ...choice.options]
  await import(program.href)
} else if (choice.kind === 'list') {
  console.log(choice.text)
} else {
  console.error(choice.text)
  process.exitCode = 1
}
