import { z } from 'zod'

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
