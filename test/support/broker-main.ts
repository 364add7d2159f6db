/**
 * A broker with its whole process around it: what `streambus broker` runs, over a disk module where one is named.
 * Runs on: a child process of a test; its arguments are the configuration file and the disk module.
 */
import { loadProduct } from './cached-product.js'

const { runBroker } = await loadProduct('run-broker').runBroker()
const [configFile, diskModule] = process.argv.slice(2)
const report = (error: Error): number => {
  console.error(String(error))
  return 1
}
process.exit(await runBroker({ configFile, ...(diskModule && { diskModule }) }).catch(report))
