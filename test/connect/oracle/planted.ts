/**
 * Bugs that the oracle must find. Run as a program, this is the command line with the one that PLANTED names.
 * Runs on: the test process, and a worker's.
 */
import { ChangeRouter } from '#src/tools/connect/postgres/change-router.js'
import { Ledger } from '#src/tools/connect/postgres/ledger.js'

export const plantedBugs: Record<string, () => void> = {
  'removed rows are no gap': () => {
    Ledger.prototype.addRemoval = () => {}
  },
  'an attached partition is not copied': () => {
    const { requestRecopy } = Ledger.prototype
    Ledger.prototype.requestRecopy = function (table, only) {
      if (only === undefined) requestRecopy.call(this, table)
    }
  },
  'changes between the snapshots of one copy are dropped': () => {
    ChangeRouter.prototype['writeCopied'] = async () => {}
  },
  'changes during a copy are not read again': () => {
    Ledger.prototype.wanted = function () {
      return { lsn: this.position.lsn, changes: this.position.changes }
    }
  },
}

if (process.env['PLANTED'] !== undefined) {
  plantedBugs[process.env['PLANTED']]()
  await import('#src/cli/main.js').then(({ main }) => main(process.argv.slice(2)))
}
