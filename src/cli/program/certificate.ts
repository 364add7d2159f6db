/**
 * `certificate create`.
 * Runs on: main. Touches: nothing until it is run.
 */
import type { Command } from 'commander'
import { type CliEnvironment, invocationOf } from '../environment.js'
import { examples } from './examples.js'
import { localHelp } from './help-style.js'

export function addCertificate(program: Command, environment: CliEnvironment): void {
  const create = program
    .command('certificate')
    .description('create and renew certificates for TLS')
    .command('create')
    .argument('<HOST...>', 'a name or IP address; several with commas share a certificate')
    .description('create or renew a certificate for each host, and their authority if there is none')
    .option('--folder <FOLDER>', 'where the authority and the certificates are', 'certificates')
    .option('--expires-in <DURATION>', 'how long the certificates are valid', '730d')
    .action(async (hosts, options, command) => {
      const { createCertificates } = await import('../commands/certificate.js')
      await createCertificates(invocationOf(command, environment), hosts, options)
    })
  localHelp(create)
  examples(create, environment, [
    ['certificate create a.example.org b.example.org c.example.org'],
    ['certificate create d.example.org,10.0.0.4', 'one more host, with a name and an address'],
  ])
}
