/*
 * A service of a compose file as plain data. The defaults of its image are already applied.
 */

/** The user and the groups with which its processes start. */
export interface ContainerUser {
  readonly uid: number;
  readonly gid: number;
  readonly groups: readonly number[];
}

/** What covers a path of the image. `realPath` is absolute. */
export type Mount = {
  readonly path: string;
  readonly isReadOnly: boolean;
  /** A volume that begins with a directory of another container's image. */
  readonly filledFrom?: { readonly digest: string; readonly path: string };
  /** As a copy, it begins with the files that this task has left in its own mount. */
  readonly preparedBy?: { readonly service: string; readonly path: string };
  /** An absolute real path, or a text that describes a volume. Absent: no other mount shows its changes. */
  readonly source?: string;
} & (
  | { readonly type: "bind"; readonly realPath: string }
  | { readonly type: "volume"; readonly copiesImage: boolean }
  | { readonly type: "tmpfs"; readonly permissions?: number; readonly uid?: number; readonly gid?: number }
  // A secret or a configuration that is no file of this computer.
  | {
      readonly type: "text";
      readonly text: string;
      readonly permissions: number;
      readonly uid: number;
      readonly gid: number;
    }
);

/** A TCP port of the host that leads to `port` of the container. */
export interface PublishedPort {
  readonly hostPort: number;
  /** Absent: all addresses of the host. */
  readonly hostAddress?: string;
  readonly port: number;
}

/** The fields mean what those of `healthcheck` mean. */
export interface HealthCheck {
  readonly words: readonly string[];
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly retries: number;
  readonly startPeriodMs: number;
  readonly startIntervalMs: number;
  /** It comes from the image, whose command the service replaces. So it may be about another program. */
  readonly isInherited?: boolean;
}

/** Its words and variables may contain secrets, so they never enter a plan. */
export interface Container {
  /** The digest is that of the image's configuration, which all formats of archives share. */
  readonly image: { readonly name: string; readonly digest: string };
  /** The entry point, and then the command. */
  readonly words: readonly string[];
  readonly variables: { readonly [name: string]: string };
  readonly directory: string;
  readonly user: ContainerUser;
  /** Process 1 is a small init program, which forwards signals and collects orphans. */
  readonly hasInit: boolean;
  /** A read of its standard input waits. */
  readonly keepsInputOpen?: boolean;
  /** By the names of `ulimits`, such as "nofile". -1 means no limit. */
  readonly limits?: { readonly [name: string]: { readonly soft: number; readonly hard: number } };
  readonly isRootReadOnly: boolean;
  /** Parents come first. */
  readonly mounts: readonly Mount[];
  readonly hostname: string;
  /** Further names of its machine. */
  readonly aliases: readonly string[];
  /** It reaches only the services with which it shares one of these. Absent: it is in all networks. */
  readonly networks?: readonly string[];
  /** The compose file gives it `ports` or `expose`, so it is a server. */
  readonly hasPorts?: boolean;
  readonly published?: readonly PublishedPort[];
  /** Its fixed IPv4 address. */
  readonly address?: string;
  /** Names that only this container resolves: to an IPv4 address, or to the machine of a service. */
  readonly extraHosts?: readonly ({ readonly name: string } & (
    | { readonly address: string }
    | { readonly service: string }
  ))[];
  /** Docker starts it again even after exit code 0. */
  readonly restartsAlways?: boolean;
  /** The compose file says `restart: "no"`. */
  readonly restartsNever?: boolean;
  /** How often Docker starts it again after a failure. Absent: never, unless it restarts always. */
  readonly failuresMax?: number;
  readonly healthCheck?: HealthCheck;
  /** How a shutdown asks it to end, and how long it waits. */
  readonly stop: { readonly signal: string; readonly graceMs: number };
}
