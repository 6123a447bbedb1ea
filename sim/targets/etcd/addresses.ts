/*
 * The addresses of a simulated etcd. The clients run on 10.0.1.1, and the members from 10.0.0.1 on.
 */

export const clientPort = 2379;
export const peerPort = 2380;
export const clientsIp = 0x0a00_0101;
export const ipOf = (position: number): number => 0x0a00_0001 + position;
