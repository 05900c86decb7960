import { BlockList, isIPv6 } from 'node:net'

/** An IP address, or a network in CIDR notation such as 10.0.0.0/8. */
export class NetworkBlock {
  readonly bits: number
  readonly #block = new BlockList()

  constructor(cidr: string) {
    const [address = '', suffix] = cidr.split('/')
    const [family, longest] = isIPv6(address) ? (['ipv6', 128] as const) : (['ipv4', 32] as const)
    this.bits = Number(suffix ?? longest)
    // Strip the IPv6 zone, because Node throws for some valid addresses that have one.
    this.#block.addSubnet(address.split('%')[0]!, this.bits, family)
  }

  contains(address: string): boolean {
    return this.#block.check(address, isIPv6(address) ? 'ipv6' : 'ipv4')
  }
}
