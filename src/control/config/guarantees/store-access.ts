import { z } from 'zod'

/**
 * These ports must match cluster-configs/deploy/store. `proxy` is nginx's port, on loopback. Each
 * component serves gRPC on its port plus 10,000: with other numbers, the S3 server of 4.18 does not
 * find its filer.
 */
export const storePorts = { proxy: 7060, master: 7061, volume: 7062, filer: 7063, s3: 7064 }

/** The `installed.storeAccess` file, which `ringset deploy` writes for the nodes. */
export const storeAccessSchema = z.object({
  hosts: z.array(z.string()),
  ports: z.object({ master: z.int(), volume: z.int(), filer: z.int() }),
  /** The store's CA, and a certificate issued by it together with its key, all in PEM format. */
  authority: z.string(),
  credential: z.string()
})

export type StoreAccess = z.infer<typeof storeAccessSchema>

/** The part of a volume server's `/status` response that the nodes read. */
export const volumesSchema = z.object({
  Volumes: z.array(z.object({ Id: z.number() })).nullish()
})
