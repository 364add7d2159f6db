/**
 * Generates the broker's protobuf code. With `--check`, it fails if that code is stale, if the API breaks a rule of
 * `buf lint`, or if it is incompatible with a released one in test/vectors/grpc.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = resolve(fileURLToPath(import.meta.url), '../../../..')
const isCheck = process.argv.includes('--check')

function buf(...args: string[]): void {
  execFileSync(join(root, 'node_modules/.bin/buf'), args, { cwd: root, stdio: 'inherit' })
}

function generate(out: string): void {
  const plugin = { local: 'node_modules/.bin/protoc-gen-es', out, opt: ['target=ts', 'erasable_syntax=true'] }
  const inputs = [{ directory: 'sdk/proto' }, { directory: 'tools/grpc/standard' }]
  buf('generate', '--template', JSON.stringify({ version: 'v2', plugins: [plugin], inputs }))
  for (const file of readdirSync(out, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'))) {
    const path = `src/broker/grpc/generated/${basename(file, '_pb.ts')}.generated.ts`
    const text = readFileSync(join(out, file), 'utf8')
    if (!isCheck) writeFileSync(join(root, path), text)
    else if (readFileSync(join(root, path), 'utf8') !== text) throw new Error(`${path} is stale; run npm run docs`)
  }
}

const folder = mkdtempSync(join(tmpdir(), 'streambus-proto-'))
try {
  generate(folder)
} finally {
  rmSync(folder, { recursive: true })
}
if (isCheck) {
  buf('lint', 'sdk/proto')
  for (const release of readdirSync(join(root, 'test/vectors/grpc'))) {
    buf('breaking', 'sdk/proto', '--against', `test/vectors/grpc/${release}`)
  }
}
