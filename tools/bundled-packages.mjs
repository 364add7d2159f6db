/**
 * Packages whose code goes into the bundles of the broker and its command line: apart, as many small files, they take
 * longer to load (fastest-validator 22 ms against 10, median of 3). They are not installed with it; their licences are
 * in dist/LICENSES.txt, and the bill of materials names them.
 */
export const bundledPackages = [
  '@bufbuild/protobuf',
  '@cfworker/json-schema',
  '@marcbachmann/cel-js',
  'fastest-validator',
  'fflate',
  'jose',
  'long',
  'protobufjs',
  're2js',
  'tinyqueue',
  'yaml',
  // For the archive worker: fast-xml-parser, and all that it needs.
  ...['fast-xml-parser', 'fast-xml-builder', '@nodable/entities', 'anynum', 'is-unsafe'],
  ...['path-expression-matcher', 'strnum', 'xml-naming'],
  // For `certificate create`: @peculiar/x509, and all that it needs.
  ...['x509', 'utils'].map((name) => `@peculiar/${name}`),
  ...['asym-key', 'cms', 'csr', 'ecc', 'pfx', 'pkcs8', 'pkcs9', 'rsa', 'schema'].map(
    (name) => `@peculiar/asn1-${name}`,
  ),
  ...['x509', 'x509-attr', 'x509-post-quantum'].map((name) => `@peculiar/asn1-${name}`),
  ...['asn1js', 'reflect-metadata', 'tslib', 'tsyringe'],
  // For the tracing worker: OpenTelemetry's SDK and exporter, and all that they need.
  ...['api', 'core', 'resources', 'semantic-conventions'].map((name) => `@opentelemetry/${name}`),
  ...['metrics', 'trace'].map((name) => `@opentelemetry/sdk-${name}`),
  ...['exporter-trace-otlp-proto', 'otlp-exporter-base', 'otlp-transformer'].map((name) => `@opentelemetry/${name}`),
]

/** Packages whose code is in the pages of the console. */
export const pagePackages = [
  'preact',
  '@preact/signals',
  '@preact/signals-core',
  'fflate',
  'oauth4webapi',
  '@dagrejs/dagre',
  '@dagrejs/graphlib',
  '@bufbuild/protobuf',
  '@cfworker/json-schema',
]
