/**
 * `backup status | list | now | verify | keep | forget | reset | rekey | start-over`, and `restore`.
 * Runs on: main. Touches: nothing until one is run.
 */
import { type Command, Option } from 'commander'
import { asPoint, asPointName, asTime, collectEntries, collectList } from '../arguments.js'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { examples } from './examples.js'

const times = "a time ('2027-01-08 09:14' is local; add Z for UTC), a time ago (10m)"
const at = ['--at <POINT>', `${times}, a point's number, or a kept name`, asPoint] as const
const from = ['--from <URL>', 'read this archive instead of archiveUrl'] as const
const yes = ['-y, --yes', "don't ask for confirmation"] as const
const forRestore = (flags: string, text: string): Option => new Option(flags, text).implies({ restore: true })
const commands = () => import('../commands/backup.js')
const upkeep = () => import('../commands/backup-upkeep.js')

export function addBackup(program: Command, environment: CliEnvironment): void {
  const backup = program.command('backup').description('check, list, verify and keep backups')
  addChecks(backup, environment)
  addNames(backup, environment)
  addRepairs(backup, environment)
}

function addChecks(backup: Command, environment: CliEnvironment): void {
  const status = backup
    .command('status')
    .description('show how old the last backup is, and any problems')
    .action(async (_options, command) => {
      if (!(await (await commands()).backupStatus(invocationOf(command, environment)))) environment.end(ExitCode.failed)
    })
  examples(status, environment, [['backup status', 'exits with 1 if backups are off or fail']])
  const list = backup
    .command('list')
    .description('list points to restore from, and deleted topics')
    .option(...from)
    .action(async (options, command) => (await commands()).listBackups(invocationOf(command, environment), options))
  examples(list, environment, [['backup list'], ['backup list --from file:///mnt/backup']])
  const now = backup
    .command('now')
    .description('wait until everything written so far is backed up')
    .action(async (_options, command) => (await commands()).backUpNow(invocationOf(command, environment)))
  examples(now, environment, [['backup now']])
  const verify = backup
    .command('verify')
    .description('read a whole point, and check its hashes and offsets')
    .option(...at)
    .option('--restore', 'restore it into a scratch folder, and compare that with the cluster')
    .addOption(forRestore('--scratch <FOLDER>', "where to restore it (default: the system's temporary folder)"))
    .addOption(forRestore('--from <URL>', "the archive's address on this machine, if that is another"))
    .addOption(forRestore('--key-file <FILE>', "your copy of the archive's key"))
    .action(async (options, command) => {
      const verifyPoint = options.restore
        ? (await import('../commands/backup-rehearsal.js')).rehearse
        : (await commands()).verifyBackup
      if (!(await verifyPoint(invocationOf(command, environment), options))) environment.end(ExitCode.failed)
    })
  examples(verify, environment, [
    ['backup verify', 'the newest whole point'],
    ['backup verify --at 1d'],
    ['backup verify --restore --scratch /var/tmp'],
  ])
}

function addNames(backup: Command, environment: CliEnvironment): void {
  const keep = backup
    .command('keep')
    .argument('<NAME>', 'letters, digits, - and _, beginning with a letter', asPointName)
    .description('keep a point under a name, until you forget it')
    .option(...at)
    .action(async (name, options, command) =>
      (await upkeep()).keepPoint(invocationOf(command, environment), name, options),
    )
  examples(keep, environment, [['backup keep before-upgrade', 'a new point'], ['backup keep year-end --at 2027-01-01']])
  const forget = backup
    .command('forget')
    .argument('[NAME]', 'the name of a kept point')
    .description('give up a named point, or all points before a time')
    .option('--before <TIME>', times.replace('), ', '), or '), asTime)
    .option('--no-wait', "with --before: don't wait until the objects are deleted")
    .option(...yes)
    .action(async (name, options, command) =>
      (await upkeep()).forget(invocationOf(command, environment), name, options),
    )
  examples(forget, environment, [['backup forget before-upgrade --yes'], ['backup forget --before 2d --yes']])
}

function addRepairs(backup: Command, environment: CliEnvironment): void {
  const reset = backup
    .command('reset')
    .argument('<TOPIC>')
    .description('archive a diverged topic again, as it is now')
    .option(...yes)
    .action(async (topic, options, command) =>
      (await upkeep()).resetTopic(invocationOf(command, environment), topic, options),
    )
  examples(reset, environment, [['backup reset orders --yes']])
  const rekey = backup
    .command('rekey')
    .description('encrypt the archive again, with the first key of archiveKeyFile')
    .option('--no-wait', 'return at once; the cluster continues by itself')
    .action(async (options, command) => (await upkeep()).rekey(invocationOf(command, environment), options))
  examples(rekey, environment, [['backup rekey', '`backup status` says when the old key can go']])
  const startOver = backup
    .command('start-over')
    .description('give up a lost archive, and begin a new one')
    .option(...yes)
    .action(async (options, command) => (await upkeep()).startOver(invocationOf(command, environment), options))
  examples(startOver, environment, [['backup start-over --yes']])
}

export function addRestore(program: Command, environment: CliEnvironment): void {
  const restore = program
    .command('restore')
    .description('restore topics or the whole cluster from a backup')
    .option('--topics <TOPIC,...>', 'restore these topics', collectList)
    .addOption(new Option('--all', 'restore all topics and groups').conflicts('topics'))
    .option(at[0], `${at[1]} (default: the newest)`, asPoint)
    .addOption(new Option('--as <NAME>', 'restore one topic under another name').conflicts('replace'))
    .option('--replace', 'delete existing topics that have the same names')
    .option('--access', "replace users, ACLs, quotas and settings by the point's")
    .option('--no-access', 'leave them out, even on a new cluster')
    .option(...from)
    .addOption(new Option('--take-over', 'make this new cluster the owner of the archive').conflicts('from'))
    .option('--force', 'take over even if the old cluster runs, or the other region is out of sight')
    .option('--rough', "accept a point that isn't whole")
    .option('--config <[TOPIC:]NAME=VALUE>', 'change a setting of one topic or of all; may be repeated', collectEntries)
    .option('--wait', 'watch the restore that is running')
    .option('--no-wait', 'return at once; the cluster continues by itself')
    .option('--cancel', 'stop the restore, and delete its unfinished topics')
    .option(...yes)
    .action(async (options, command) =>
      (await import('../commands/restore.js')).restore(invocationOf(command, environment), options),
    )
  examples(restore, environment, [
    ['restore --topics orders --at 10m --as orders-old', 'a copy of orders as it was ten minutes ago'],
    ["restore --topics orders --at '2027-01-08 09:14' --replace --yes"],
    ['restore --all --take-over --yes', 'on a new, empty cluster with the same archiveUrl'],
    ['restore --all --from /mnt/backup --config ticks:retention.ms=-1', 'keeps all records of ticks'],
    ['restore --access --at 1h', 'only users, ACLs, quotas and settings'],
    ['restore --wait'],
  ])
}
