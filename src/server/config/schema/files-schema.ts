import { z } from 'zod'
import {
  bytes,
  count,
  file,
  kib,
  listOf,
  mib,
  milliseconds,
  text,
  webAddress,
  yesOrNo
} from './fields.ts'

const gib = 1024 * mib
const minuteMs = 60_000
const hourMs = 60 * minuteMs

const s3 = z.strictObject({
  url: webAddress({
    about:
      'Address of a bucket of an S3-compatible store, which then holds the files. It may end with a prefix for the keys: `https://s3.example.com/bucket/ringset`.',
    tradeOff: 'Each cluster needs its own bucket or prefix.'
  }),
  publicUrl: webAddress({
    about: 'The same place as the devices of users reach it, if that address differs.',
    tradeOff: 'A proxy there must keep the host and the path, because both are signed.'
  }),
  region: text('us-east-1', 64, {
    about: 'Region of the bucket.',
    tradeOff: 'Most stores other than that of Amazon accept the default.'
  }),
  credentialsFile: file({
    about: 'File on each node with two lines: the id of the access key, and its secret.',
    tradeOff: 'It is read for each request, so the key can be replaced without a restart.'
  })
})

const typePattern = z.string().regex(/^[a-z0-9.+-]{1,63}\/(\*|[a-z0-9.+_-]{1,127})$/, {
  error: 'must be like image/png or image/*'
})

export const files = z.strictObject({
  enabled: yesOrNo(true, {
    about: 'Whether users may upload [files](../operate/files.md).',
    tradeOff: 'The files that exist can still be downloaded.',
    isSettable: true
  }),
  folder: file({
    about:
      'Folder of the files, which all entry points must share. Default: `files` in the data folder, if all entry points are on one machine.',
    tradeOff: 'It is not replicated.'
  }),
  s3: s3.prefault({}),
  maxBytes: bytes({
    range: { initial: 256 * mib, min: kib, max: 5 * gib },
    about: 'Size of the largest file.',
    tradeOff: 'An upload that fails begins again.',
    isSettable: true
  }),
  bytesPerUser: bytes({
    range: { initial: 10 * gib, min: 0, max: 1024 * 1024 * gib },
    about: 'Limit of the files of one user. Each counts with at least 16 KiB. 0: no limit.',
    tradeOff: 'Without a limit, one user can fill the store.',
    isSettable: true
  }),
  downloadsPerMinute: count({
    range: { initial: 1_200, min: 1, max: 1_000_000 },
    about:
      'Requests per minute to the signed addresses of one user, at one entry point. An S3 store serves its downloads itself.',
    tradeOff: 'Each thumbnail, and each jump in a video, is one request.',
    isSettable: true
  }),
  downloadBytesPerMinute: bytes({
    range: { initial: 512 * mib, min: kib, max: 1024 * gib },
    about: 'Bytes per minute that these requests get on average.',
    tradeOff:
      'A download that has begun is completed. Later ones are refused until the average is met.',
    isSettable: true
  }),
  types: listOf(typePattern, 100, {
    about: 'A media type that users may upload, or a family such as `image/*`.',
    tradeOff: 'Without any, all types are accepted. Active content is never shown in the browser.',
    isSettable: true
  }),
  reserveBytes: bytes({
    range: { initial: 2 * gib, min: 0, max: 1024 * 1024 * gib },
    about: 'Uploads to the folder are refused if they would leave less free space on its disk.',
    tradeOff: 'Keep it above the reserve of the routers, so that files cannot stop messages.',
    isSettable: true
  }),
  uploadMs: milliseconds({
    range: { initial: hourMs, min: 1_000, max: 24 * hourMs },
    about: 'Timeout of one upload.',
    tradeOff: 'After a crash of an entry point, its unfinished uploads remain this long.',
    isSettable: true
  }),
  unsentMs: milliseconds({
    range: { initial: 24 * hourMs, min: 1_000, max: 30 * 24 * hourMs },
    about: 'An upload is deleted if no message has it after this time.',
    tradeOff: 'A device that is offline for longer cannot send its waiting message.',
    isSettable: true
  }),
  addressMs: milliseconds({
    range: { initial: 10 * minuteMs, min: 2_000, max: 24 * hourMs },
    about: 'Lifetime of the address of a download.',
    tradeOff: 'For this time it works for any holder, also for a member who has been removed.',
    isSettable: true
  })
})
