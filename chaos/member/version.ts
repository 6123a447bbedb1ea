/*
 * The releases of etcd that this member names. Clients use them to detect features.
 */
export const etcdVersion = "3.7.1";

/** Snapshot files have the same content in 3.6 and 3.7, but 3.6 refuses a file that names 3.7. */
export const snapshotVersion = "3.6.0";

/** The storage version follows the cluster version. Operators wait for it during a downgrade. */
export const storageVersionOf = (clusterVersion: string | undefined): string => clusterVersion ?? "3.7.0";
