/*
 * Changes certificates, encryption and authentication while the cluster serves clients.
 */
import { certifyMember, createAuthority, signMember } from "./certificate-steps.ts";
import { compare, healthy, listVoters, probeKey, read, runningCluster, saveId, write } from "./cluster-steps.ts";
import { restart } from "./rolling.ts";
import { type Runbook, rehearsal, type Step } from "./runbook.ts";
import { configure, copyTo, tlsSettings } from "./service-steps.ts";
import { etcdctl, type Machine, membersOf, peerUrl, urlOf, withRole } from "./site.ts";

export const renewCertificates: Runbook = {
  name: "renew-certificates",
  purpose: "Renew the certificates of all members without a restart",
  roles: withRole,
  tls: true,
  failsNoRequest: true,
  steps: (site) => {
    const members = membersOf(site);
    return [
      ...runningCluster(site, members),
      ...members.flatMap(renew),
      healthy(site, members),
      // Only new connections between members use the new certificates.
      ...rehearsal(...restart(site, site.machines[0])),
    ];
  },
};

function renew(on: Machine): Step[] {
  const file = `${on.configDir}/member.crt`;
  const connect = `openssl s_client -connect ${on.client} -cert "$ETCDCTL_CERT" -key "$ETCDCTL_KEY" </dev/null 2>/dev/null`;
  return [
    { title: `Issue a new certificate for the key of ${on.name}`, command: signMember(on) },
    copyTo(on, { from: `${on.name}.crt`, to: `${file}.new` }),
    { title: `Replace the certificate of ${on.name} in one step`, on, command: `mv ${file}.new ${file}` },
    {
      title: `Check that ${on.name} presents the new certificate`,
      command: `${connect} |\n  sed -n '/BEGIN CERT/,/END CERT/p' | cmp - ${on.name}.crt && echo renewed`,
      answer: ["renewed"],
      repeats: true,
    },
  ];
}

export const enablePeerTls: Runbook = {
  name: "enable-peer-tls",
  purpose: "Encrypt the traffic between members without losing the quorum",
  roles: withRole,
  sizeMin: 3,
  tls: false,
  steps: (site) => {
    const members = membersOf(site);
    const secure = { ...site, peerTls: true };
    return [
      ...runningCluster(site, members),
      {
        ...createAuthority,
        note: "All members get their certificates first, so that each can connect to those that change before it.",
      },
      ...members.flatMap((on) => [
        ...certifyMember(secure, on),
        configure(on, tlsSettings(on, "peer-")),
        ...restart(site, on),
      ]),
      ...members.flatMap((on): Step[] => [
        saveId(site, members, on),
        {
          title: `Announce the new peer URL of ${on.name}`,
          command: `${etcdctl(
            site,
            members.filter((member) => member !== on),
          )} member update $ID --peer-urls=${peerUrl(secure, on)}`,
          answer: ["Member … updated in cluster …"],
          repeats: true,
        },
        configure(on, {
          "listen-peer-urls": urlOf(on.peerListen, true),
          "initial-advertise-peer-urls": peerUrl(secure, on),
        }),
        ...restart(site, on),
      ]),
      listVoters(secure, members),
      ...compare(site, members),
    ];
  },
};

export const enableAuthentication: Runbook = {
  name: "enable-authentication",
  purpose: "Enable authentication while applications use the cluster",
  roles: withRole,
  tls: true,
  steps: (site) => {
    const members = membersOf(site);
    const [first] = site.machines;
    const ctl = etcdctl(site, [first]);
    const asApplication = `ETCDCTL_CERT=app.crt ETCDCTL_KEY=app.key ${ctl}`;
    const createUser = (name: string): Step[] => [
      {
        title: `Create the user ${name}`,
        command: `${ctl} user add ${name} --no-password`,
        answer: [`User ${name} created`],
      },
      { title: `Create the role ${name}`, command: `${ctl} role add ${name}`, answer: [`Role ${name} created`] },
      {
        title: "Grant the role",
        command: `${ctl} user grant-role ${name} ${name}`,
        answer: [`Role ${name} is granted to user ${name}`],
      },
    ];
    return [
      ...runningCluster(site, members),
      {
        title: "Check that your own certificate names the user root",
        note: "The common name of a client certificate is its user. With another name you would lock yourself out.",
        command: 'openssl x509 -in "$ETCDCTL_CERT" -noout -subject -nameopt sep_multiline',
        answer: ["CN=root"],
      },
      write(site, members, "secret"),
      ...createUser("root"),
      ...createUser("app"),
      {
        title: "Allow the application its keys",
        note: "Create a user and a role like these for the certificate of each application before you continue.",
        command: `${ctl} role grant-permission app readwrite ${site.keyPrefix} --prefix`,
        answer: ["Role app updated"],
      },
      {
        title: "Enable authentication",
        note: "`etcdctl auth disable` undoes this step.",
        command: `${ctl} auth enable`,
        answer: ["Authentication Enabled"],
      },
      {
        title: "Check that the application can read its keys",
        command: `${asApplication} get ${site.keyPrefix} --prefix --keys-only --limit=1`,
      },
      {
        title: "Check that it cannot read other keys",
        command: `${asApplication} get ${probeKey}`,
        fails: true,
        answer: ["Error: etcdserver: permission denied"],
      },
      read(site, first, "secret"),
    ];
  },
};
