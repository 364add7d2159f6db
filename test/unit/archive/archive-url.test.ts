/**
 * The archive's settings: the forms of its URL, how the settings must fit together, and the key file.
 * Runs on: the test process. Touches: a temporary folder.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { type BucketLocation, bucketUrlOf, parseArchiveUrl } from '#core/archive/archive-url.js'
import { readOptions } from '#src/broker/config/config-layers.js'
import type { ConfigError } from '#src/broker/config/config-problems.js'
import { loadConfig } from '#src/broker/config/load-config.js'
import { readArchiveKey } from '#src/broker/security/archive-key.js'
import { addressOf } from '#workers/archive/stores/s3-address.js'
import { savedForms } from '../../support/saved-text.js'
import { failureOf } from '../../support/store-contract.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const parse = (text: string) => parseArchiveUrl(text, 'archiveUrl')

describe('parseArchiveUrl', () => {
  it('takes paths and file URLs as folders', () => {
    for (const path of ['backup', './a b', '/mnt/me@home/100%', 'C:\\backup', 'C:/me@home']) {
      expect(parse(path)).to.deep.equal({ kind: 'folder', path })
    }
    for (const url of ['file:///a%20b@c', 'file://localhost/a%20b%40c', 'file:/a b%40c']) {
      expect(parse(url)).to.deep.equal({ kind: 'folder', path: '/a b@c' })
    }
  })

  it('takes the encryption that a bucket demands, and refuses one that S3 does not know', async () => {
    expect(parse('s3://acme?sse=AES256')).to.include({ sse: 'AES256' })
    expect(parse('s3://acme?sseKmsId=alias/backups')).to.include({ sse: 'aws:kms', sseKmsId: 'alias/backups' })
    expect(await failureOf(() => parse('s3://acme?sseKmsKeyId=a'))).to.include('sseKmsId')
    expect(await failureOf(() => parse('s3://acme?sse=aes'))).to.include('Use AES256, aws:kms')
    expect(await failureOf(() => parse('s3://acme?sse=AES256&sseKmsId=a'))).to.include('takes no sseKmsId')
  })

  it('finds the server, the path and the region of a bucket', () => {
    const where = (url: string, environment = {}): string => {
      const { protocol, hostname, port, path, region } = addressOf(parse(url) as BucketLocation, environment)
      return `${protocol}://${hostname}:${port}${path} ${region}`
    }
    const both = { AWS_REGION: 'eu-west-2', AWS_DEFAULT_REGION: 'eu-west-3' }
    expect(where('s3://acme')).to.equal('https://acme.s3.us-east-1.amazonaws.com:443 us-east-1')
    expect(where('s3://a.b/p', both)).to.equal('https://s3.eu-west-2.amazonaws.com:443/a.b eu-west-2')
    expect(where('s3://acme', { ...both, AWS_REGION: '' })).to.match(/ eu-west-3$/)
    expect(where('s3://acme?region=cn-north-1', both)).to.include('acme.s3.cn-north-1.amazonaws.com.cn:')
    expect(where('s3://acme?endpoint=http://[::1]:9000/s3/')).to.equal('http://[::1]:9000/s3/acme us-east-1')
    expect(where('s3://acme?endpoint=https%3A%2F%2Fs.test&addressing=virtual')).to.include('//acme.s.test:443 ')
    expect(() => where('s3://acme', { AWS_REGION: 'a/b' })).to.throw('AWS_REGION is "a/b"')
  })

  it('gives a bucket a URL that means the same', () => {
    const location = parse('S3://acme//a%3Fb/c/?addressing=path&region=eu-west-1') as BucketLocation
    expect(location.prefix).to.equal('a?b/c/')
    expect(parse(bucketUrlOf(location))).to.deep.equal(location)
  })

  it('names the setting and the remedy for each mistake', async () => {
    const mistakes = {
      'gs://acme': 'gs:// is not supported',
      'https://acme.s3.eu-west-1.amazonaws.com/prod': 'Write s3://acme/prod?region=eu-west-1',
      'http://store:9000/acme/prod': 'Write s3://acme/prod?endpoint=http://store:9000',
      's3:/acme': 'names no bucket',
      's3:acme': 'needs an s3:// address',
      's3://store:9000/acme': "must begin with a bucket's name",
      's3://acme/p&region=x': 'must follow a ?',
      's3://acme/../p': 'the prefix has . or ..',
      's3://acme/100%': '%25',
      's3://acme?regoin=x': 'regoin is unknown',
      's3://acme?region=a&region=b': 'region twice',
      's3://acme?region=': 'the region is not valid',
      's3://acme?endpoint=store:9000': 'endpoint=https://HOST',
      's3://acme?endpoint=http://store:70000': 'the endpoint is not valid',
      's3://acme?addressing=dns': 'addressing=path or',
      's3://acme?endpoint=http://127.0.0.1&addressing=virtual': 'an IP address',
      'file://mnt/backup': 'three slashes',
      '~/backup': 'whole path',
      ' s3://acme': 'a space',
    }
    for (const [url, words] of Object.entries(mistakes)) {
      expect(await failureOf(() => parse(url)), url)
        .to.match(/^INVALID_CONFIG: archiveUrl is "/)
        .and.include(words)
    }
  })

  it('never shows credentials', async () => {
    const urls = [
      's3://id:hush/hush@acme/p',
      's3://id:hush/acme',
      's3://acme?secretAccessKey=hush',
      's3://acme?sk=hush',
      's3://acme/p&sk=hush',
      's3://acme?endpoint=https://id:hush@store',
      's3://acme?endpoint=https%3A%2F%2Fid%3Ahush%40store',
      'https://store/acme?X-Amz-Signature=hush',
    ]
    for (const url of urls) expect(await failureOf(() => parse(url)), url).to.not.include('hush')
  })
})

describe("the archive's settings", () => {
  const folder = temporaryFolder()
  const file = join(folder, 'file')

  it("refuses settings that don't fit together", () => {
    const read = (options: object) => () => readOptions({ dataFolder: 'data', ...options })
    expect(read({ peerArchiveUrl: 'a' })).to.throw('peerArchiveUrl has no effect without archiveUrl')
    expect(read({ archiveKeyFile: 'a' })).to.throw('archiveKeyFile has no effect without archiveUrl')
    expect(read({ archiveUrl: 'a', peerArchiveUrl: 'gs://a' })).to.throw('option peerArchiveUrl: peerArchiveUrl is')
    expect(read({ archiveUrl: 'a', peerArchiveUrl: './a/' })).to.throw('both name')
    expect(read({ archiveUrl: 's3://acme/p', peerArchiveUrl: 's3://acme/p/?region=x' })).to.throw('name s3://acme/p;')
    for (const archiveUrl of ['data', 'data/..a']) expect(read({ archiveUrl })).to.throw('inside dataFolder')
    expect(read({ archiveUrl: 'data-backup', peerArchiveUrl: 's3://acme', archiveKeyFile: 'a' })).to.not.throw()
  })

  it("doesn't show the line of a URL with credentials", () => {
    writeFileSync(file, 'archiveUrl: s3://id:hush@acme\n')
    expect(() => loadConfig(file, {}))
      .to.throw('has credentials')
      .that.satisfies((error: ConfigError) => !error.terminalText(false).includes('hush'))
  })

  const digits = '0123456789abcDEF'.repeat(4)

  it('reads a key as editors and shells save it', () => {
    for (const text of [digits, `${digits}\n`, `${digits.slice(0, 60)}\n${digits.slice(60)} \n`]) {
      for (const [name, bytes] of savedForms(text)) {
        writeFileSync(file, bytes)
        expect(Buffer.from(readArchiveKey(file)).toString('hex'), name).to.equal(digits.toLowerCase())
      }
    }
  })

  it('reads several keys if each begins a line', async () => {
    const other = 'c'.repeat(64)
    for (const [name, bytes] of savedForms(`${digits}\n\n${other}\n`)) {
      writeFileSync(file, bytes)
      expect(Buffer.from(readArchiveKey(file)).toString('hex'), name).to.equal(digits.toLowerCase() + other)
    }
    writeFileSync(file, digits + other)
    expect(await failureOf(() => readArchiveKey(file))).to.include('has 128 digits')
  })

  it('says what is wrong with a key file, and never shows the key', async () => {
    const contents = [
      ['', 'is empty'],
      [digits.slice(1), 'has 63 digits'],
      [`key=${digits}`, 'other than 0-9'],
      [Buffer.alloc(32, 0x99), 'not text'],
      [digits.repeat(99), 'too large'],
    ] as const
    for (const [content, words] of contents) {
      writeFileSync(file, content)
      const failure = await failureOf(() => readArchiveKey(file))
      expect(failure).to.include(words).and.include('openssl rand -hex 32').and.not.include('456789')
    }
    expect(await failureOf(() => readArchiveKey(`${file}-2`))).to.include('no such file')
    expect(await failureOf(() => readArchiveKey(folder))).to.include('a folder')
    expect(await failureOf(() => readArchiveKey(digits)))
      .to.include('must name a file')
      .and.not.include(digits)
  })
})
