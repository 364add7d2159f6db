/**
 * An nginx with nothing but `proxy_pass`, which passes no WebSocket on.
 * Runs on: the test process. Touches: a child process, a port, the given folder.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { freePort } from '#src/tools/bench/free-port.js'
import { until } from '../support/cluster-fixture.js'

export const nginxPath = ['/usr/sbin/nginx', '/usr/bin/nginx', '/opt/homebrew/bin/nginx'].find(existsSync)

export async function startNginx(folder: string, target: string): Promise<{ url: string; stop(): Promise<unknown> }> {
  const address = `127.0.0.1:${await freePort()}`
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`)
  const config = `daemon off; master_process off; pid nginx.pid; events {}
    http { access_log access.log; ${paths.join(' ')}
      server { listen ${address}; location / { proxy_pass ${target}; } } }`
  writeFileSync(`${folder}/nginx.conf`, config)
  const child = spawn(nginxPath!, ['-p', folder, '-c', 'nginx.conf', '-e', 'error.log'], { stdio: 'inherit' })
  const ended = once(child, 'exit')
  await until('nginx listens', () => existsSync(`${folder}/nginx.pid`))
  return { url: `http://${address}`, stop: () => (child.kill('SIGKILL'), ended) }
}
