import { expect, it } from 'vitest'
import { readText, writtenFiles } from './files.ts'

/** The files that open a socket themselves, apart from the dialer. */
const exceptions = {
  'src/control/interface/control-tls.ts': 'It secures a socket of gRPC, which races addresses too.',
  'src/sdk/client/node/file-lock.ts': 'It connects to a Unix socket.'
}

it('every socket of a node, a tool or an SDK is opened by the dialer', () => {
  const opens = /^import [^;']*\b(connect|createConnection)\b[^;']*from 'node:(net|tls|http2)'/m
  const files = writtenFiles()
    .filter(file => /^(cmd|src)\/.*\.ts$/.test(file) && !/\.(test|fixture)\.ts$/.test(file))
    .filter(file => !/^(src\/(web|verify|net\/dial)|cmd\/packaging)\//.test(file))
  const own = files.filter(file => {
    const text = readText(file)
    return opens.test(text) && !/\b(dial|dialServer|openTunnel)\(/.test(text)
  })
  expect(own).toEqual(Object.keys(exceptions))
})
