import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { readS3Key } from './s3-key.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-s3-key-'))
afterAll(() => rmSync(folder, { recursive: true }))

function read(content: string | Buffer): string {
  writeFileSync(join(folder, 'key'), content)
  return readS3Key(join(folder, 'key'))
}

it.for([
  'ID1\nse/c+ret=\n',
  'ID1 se/c+ret=',
  '"ID1"\n"se/c+ret="',
  'aws_access_key_id=ID1\naws_secret_access_key=se/c+ret=\n',
  '# shop\n[default]\naws_secret_access_key = se/c+ret=\naws_access_key_id = ID1\nregion = eu\n',
  'export AWS_ACCESS_KEY_ID="ID1"\nexport AWS_SECRET_ACCESS_KEY=\'se/c+ret=\'',
  '$Env:AWS_ACCESS_KEY_ID="ID1"\n$Env:AWS_SECRET_ACCESS_KEY="se/c+ret="',
  'AWSAccessKeyId=ID1\nAWSSecretKey=se/c+ret=',
  'Access Key: ID1\nSecret Key: se/c+ret=',
  'Access key ID,Secret access key\nID1,se/c+ret=\n',
  '"Access key ID";"Secret access key"\n"ID1";"se/c+ret="\n',
  'User name,Password,Access key ID,Secret access key,Console login link\nshop,,ID1,se/c+ret=,https://example.org',
  '{"url":"https://example.org","accessKey":"ID1","secretKey":"se/c+ret="}',
  '{\n  "AccessKey": {\n    "AccessKeyId": "ID1",\n    "SecretAccessKey": "se/c+ret="\n  }\n}'
])('reads %j, also as Windows saves it', text => {
  expect(read(text)).toBe('ID1\nse/c+ret=')
  expect(read(`\ufeff${text.replaceAll('\n', '\r\n')}`)).toBe('ID1\nse/c+ret=')
})

it.for<[string | Buffer, string]>([
  ['', 'does not have'],
  ['ID1', 'does not have'],
  ['KEY=ID1\nPASSWORD=secret', 'does not have'],
  ['id,secret\nID1,secret', 'does not have'],
  ['aws_access_key_id=ID1\nregion=eu', 'does not have'],
  ['aws_access_key_id=\naws_secret_access_key=', 'does not have'],
  ['[a]\naccess_key=A\nsecret_key=a\n[b]\naccess_key=B\nsecret_key=b', 'several keys'],
  ['access_key=A\nsecret_key=a\naws_session_token=t', 'temporary credentials'],
  [Buffer.from('\ufeffID1\r\nsecret', 'utf16le'), 'not UTF-8']
])('refuses %j', ([content, problem]) => {
  expect(() => read(content)).toThrow(problem)
})
