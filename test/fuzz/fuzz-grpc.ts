/**
 * Runs many comparisons of gRPC's transcoder with the protobuf library.
 * Runs on: a process of its own.
 */
import { seedOfRun } from '../../bench/support/random.js'
import { checkOptions, numberOption } from '../support/options.js'
import { compareTranscoder } from './transcoder.js'

checkOptions(`npm run fuzz -- grpc [options]: gRPC's transcoder, against the protobuf library
  --seed N        the first seed (by chance)
  --seeds N       how many, each with 5 valid and 30 damaged messages (20000)`)

const [first, count] = [numberOption('--seed', seedOfRun()), numberOption('--seeds', 20_000)]
let refusedCount = 0
for (let seed = first; seed < first + count; seed++) refusedCount += compareTranscoder(seed)
console.log(
  `fuzz grpc: ${count} seeds from ${first}, no difference; ${refusedCount} of ${30 * count} damaged ones refused`,
)
