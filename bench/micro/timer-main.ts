/**
 * Loads the cases in the folder that it is given, sends their names, and times each one that the gate asks for.
 * Runs on: a child process of the gate.
 */
import { loadCases } from './case-loader.js'
import { timeCase } from './time-case.js'

const cases = new Map((await loadCases(process.argv[2]!)).map((one) => [one.name, one]))
process.on('message', (name: string) => {
  void timeCase(cases.get(name)!, 1).then(({ processorSeconds }) => process.send!(processorSeconds))
})
process.on('disconnect', () => process.exit())
process.send!([...cases.keys()])
