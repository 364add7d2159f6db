/**
 * Runs a program of serializers/ with its packages.
 */
import { installed } from '../kafka/installed.js'
import { run } from '../kafka/program.js'

export const serializers = 'test/schemas/serializers'

export function pythonPackages(): Promise<string> {
  return installed(
    [`${serializers}/requirements.txt`],
    ['python3', '-m', 'pip', 'install', '--target=.', '-r', 'requirements.txt'],
  )
}

export async function python(name: string, ...args: string[]): Promise<string> {
  return run(['python3', '-B', '-S', `${serializers}/${name}.py`, ...args], {
    env: { PYTHONPATH: await pythonPackages() },
  })
}
