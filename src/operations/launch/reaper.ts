/*
 * Kills child processes when this process exits, even by SIGKILL. The children cannot do that
 * themselves, because a drill may have paused them. Instead, a shell reads their ids from a pipe,
 * and kills those of the last line when the kernel closes the pipe.
 */

import { spawn } from 'node:child_process'
import type { Socket } from 'node:net'

const script = 'while read -r line; do pids=$line; done; [ -z "$pids" ] || kill -9 $pids'

const pids = new Set<number>()
let pipe: Socket | undefined

/**
 * Makes sure that a child process does not outlive this process.
 * @param exit resolves when the child has exited, after which its id may be reused.
 */
export function reapWithThisProcess(pid: number, exit: Promise<unknown>): void {
  if (pid <= 0) return
  pids.add(pid)
  tellReaper()
  void exit.then(() => {
    pids.delete(pid)
    tellReaper()
  })
}

function tellReaper(): void {
  pipe ??= startReaper()
  pipe.write(`${[...pids].join(' ')}\n`)
  if (pids.size > 0) return
  pipe.end()
  pipe = undefined
}

function startReaper(): Socket {
  // Use a separate session, so that a signal to the whole process group spares the shell.
  const shell = spawn('/bin/sh', ['-c', script], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore']
  })
  // Ignore errors, because an image may lack a shell. The cleanup at exit still applies there.
  shell.on('error', () => {}).unref()
  return (shell.stdin as Socket).on('error', () => {}).unref()
}
