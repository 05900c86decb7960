/**
 * The key exchange groups that our TLS ports accept, for the `ecdhCurve` option. The client chooses
 * among them before it is authenticated, and OpenSSL's other groups take many times the CPU time.
 * Every implementation of TLS 1.3 supports P-256 (RFC 8446, section 9.1).
 */
export const keyExchangeGroups = 'X25519MLKEM768:X25519:P-256'
