/*
 * A folder of test commands on simulated machines.
 */

import { dirname, join } from "node:path";
import { assert } from "../../../core/index.ts";
import { isBelow, isExecutable } from "../../../reports/host/paths.ts";
import { presentMask } from "../../../reports/host/secrets.ts";
import { crashStatesOf } from "../../../scenarios/disk/crash-states.ts";
import { wholeFile } from "../../../scenarios/disk/extents.ts";
import type { DirectoryNode, FileTree } from "../../../scenarios/disk/file-tree.ts";
import { imageOf, pathsBelow, type TreeImage } from "../../../scenarios/disk/tree-image.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import { type BudgetTerms, termsOfFolder } from "../../../scenarios/plan/budget-limits.ts";
import type { Destruction, PointFault } from "../../../scenarios/plan/folder-plan.ts";
import { commandsIn } from "../../../scenarios/plan/plan.ts";
import type { AllowedErrors } from "../../../scenarios/run/excuses/allowed-errors.ts";
import { atOnce, computed, launch, ready, type Work } from "../../../scenarios/run/work.ts";
import { allowedErrorsOf } from "../../../scenarios/targets/folder/allowed-errors.ts";
import { hasDiskFaults, isExcepted } from "../../../scenarios/targets/folder/except.ts";
import {
  clientsOf,
  hostOfSuite,
  machinesOf,
  placesOf,
  type TestFolder,
  testMachine,
  victimsOf,
} from "../../../scenarios/targets/folder/folder.ts";
import { isDiskError } from "../../../scenarios/targets/folder/point-fault-table.ts";
import { projectCommandsPath } from "../../../scenarios/targets/folder/project.ts";
import { FolderRun } from "../../../scenarios/targets/folder/run/folder-run.ts";
import type { CommandObserver, Point, RunningCommand } from "../../../scenarios/targets/folder/run/port.ts";
import { type MachineStep, storyOf } from "../../../scenarios/targets/folder/run/story.ts";
import type { Inquiry, MachineState, Survey } from "../../../scenarios/targets/folder/search/points.ts";
import { sharedTreesOf } from "../../../scenarios/targets/folder/shared-trees.ts";
import type { RunResult, Source, StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { inMemory, sdkDirectory } from "../../linux/files/file-system.ts";
import { firstWallUs } from "../../machine/clock.ts";
import { HalfOpenConnections } from "../../machine/net/half-open.ts";
import { nsPerMs } from "../../machine/timeline.ts";
import { isFaultless } from "../../world/limits.ts";
import { messageDecoderOf } from "../../world/messages/decoder.ts";
import type { GuestServer } from "../../world/server.ts";
import type { Stage } from "../../world/stage.ts";
import { projectFilesOf } from "../store/project-files.ts";
import { commandIn, type Shell, suiteVariablesOf } from "./commands.ts";
import { Hosts } from "./container/hosts.ts";
import { SharedMounts } from "./container/shared-mounts.ts";
import { type CopyParts, GuestCopy } from "./copy/guest-copy.ts";
import { commandsPath } from "./copy/shell.ts";
import type { Initializations } from "./initialization.ts";
import { FolderNode, stepOf } from "./node.ts";
import { Notes } from "./notes.ts";
import { saveFiles } from "./saved-files.ts";
import { hashedState } from "./states.ts";
import { Surveyor } from "./surveyor.ts";

/** What a run gets beside its plan. */
export interface FolderParts extends Inquiry {
  readonly folder: TestFolder;
  readonly shell: Shell;
  readonly copy?: CopyParts;
  readonly initializations?: Initializations;
  /** Shows a text to the user while the run goes on. */
  readonly tell?: (text: string, atMs: number) => void;
  /** What the set-up has left in an earlier run, and what it has read. Absent: it runs now. */
  readonly setUp?: { readonly value: MachineState | undefined; readonly sources: readonly Source[] } | undefined;
}

/** Keeping a point costs as much as this many system calls. */
const eventsOfPoint = 2;
/** The search keeps all points of a run in memory. */
const pointsMax = 200_000;
/** Each state of a service costs a whole run. A later point gets only the loss of all unsynced changes. */
const listedLosses = { ofPoint: 4, ofRun: 2_000 };

/** Whether the memory has this directory from the start. */
const isOfMachine = (path: string): boolean => inMemory.some((own) => isBelow(own, path));

/** Call `close` when no process is left. */
export class GuestFolder implements GuestServer {
  readonly names: readonly string[];
  readonly nodes: readonly FolderNode[];
  readonly origin: GuestServer["origin"];
  readonly budgetTerms: BudgetTerms;
  readonly ownLoad: FolderRun;
  readonly allowedErrors: AllowedErrors;
  readonly surveyor: Surveyor;
  readonly copy: GuestCopy | undefined;
  isSetUp = false;
  readonly #stage: Stage;
  readonly #parts: FolderParts;
  readonly #notes: Notes;
  readonly #shared: SharedMounts | undefined;
  readonly #firstState: MachineState | undefined;
  readonly #survey: { readonly points: Point[]; readonly reads: Point[]; reportsSetup: boolean } = {
    points: [],
    reads: [],
    reportsSetup: false,
  };
  readonly #stepsBeforeFaults: MachineStep[] = [];
  /** Only a plan with the destruction "undone" needs them. */
  readonly #disksAfterSetUp = new Map<FolderNode, TreeImage>();
  #sharedAfterSetUp: TreeImage | undefined;
  #hasNewNote = false;
  #hasFilesOfSetUp = false;
  #listedLosses = 0;

  constructor(stage: Stage, parts: FolderParts) {
    const { folder, shell, shortCut } = parts;
    this.#stage = stage;
    this.#parts = parts;
    this.budgetTerms = termsOfFolder(testMachine, folder.budgets, folder.project !== undefined);
    this.#notes = new Notes(stage);
    this.names = machinesOf(folder);
    const command = folder.copy?.titles[0]?.title;
    this.origin = {
      target: folder.target,
      tested: { program: folder.target, commands: folder.hash, ...(command && { command }), flags: [] },
      startRevision: unreported,
    };
    const halfOpen = new HalfOpenConnections(
      stage.timeline,
      (ip) => this.#nodeAt(ip).guest.runningCommand !== undefined,
    );
    stage.network.halfOpen = halfOpen;
    // The mask applies to each line before a signature is made from it.
    const [ofSecrets, quoted] = [presentMask(), parts.copy?.source.quoted];
    const mask = quoted ? (text: string) => ofSecrets(quoted.mask(text)) : ofSecrets;
    this.allowedErrors = allowedErrorsOf(folder);
    this.ownLoad = new FolderRun(folder, stage.plan, {
      nowMs: stage.nowMs,
      later: stage.timeline.later,
      launch,
      mask,
      historyFile: this.#notes.historyFile,
      start: (name, observer) => this.#start(name, observer),
      startHealthCheck: (name, observer) => this.#node(name).startHealthCheck(observer),
      halfOpen: () =>
        halfOpen.ends.map(({ machine, peer, socket: { isClient, isOpen }, ...rest }) => ({
          ...{ ...rest, isClient, isOpen },
          service: this.#nodeAt(machine).name,
          peer: this.#nodeAt(peer).name,
        })),
      runService: (name) => this.#node(name).runService(),
      onFirstEnd: (text) => parts.tellsEnds && parts.tell?.(text, stage.nowMs()),
      onSetupReport: () => {
        this.#survey.reportsSetup = true;
      },
      setUp: (first) => this.#setUp(first),
      hasFilesOfSetUp: () => this.#hasFilesOfSetUp,
      destroyData: (name, how) => atOnce(() => this.#destroyData(this.#node(name), how)),
      readCopy: () => {
        this.#collectStores(this.tester);
        return this.copy?.compare();
      },
      points: {
        isShortCut: shortCut !== undefined,
        onPoint: (point) =>
          point.call === "read" ? this.#survey.reads.push(point) : this.#notePoint(this.#withLosses(point)),
        prepare: (fault) => this.#stepsBeforeFaults.push(...this.#node(fault.node).prepare(fault)),
        holdThread: () => this.#holdThread(),
        saveFiles: () => saveFiles(this.tester, this.#notes),
        processNames: () => this.#processNames(),
        dropCache: (name) => atOnce(() => this.#dropCache(this.#node(name))),
      },
    });
    const hosts = new Hosts(folder);
    hosts.describeIn(stage.network);
    this.nodes = stage.plan.members.map((planned) => {
      const service = folder.services.find(({ name }) => name === planned.name);
      const isVictim = victimsOf(folder).includes(planned.name);
      const initialization = parts.initializations?.get(planned.name)?.value;
      return new FolderNode(stage, planned, {
        service,
        initialization,
        isVictim,
        sparesSuite: commandsIn(stage.plan).sparesSuite === true && planned.name === hostOfSuite(folder),
        hasDiskFaults: hasDiskFaults(folder, planned.name),
        hasWritableRoot: service !== undefined || folder.project !== undefined,
        hosts,
        shell,
        notes: this.#notes,
        run: this.ownLoad,
        mask,
        onOutcome: (step, error) => this.copy?.noteOutcome(step, error),
        mountShared: (guest) => this.#shared?.mountIn(guest),
        machineOf: (name) => this.#node(name).machine,
        incarnationAt: (ip) => this.nodes.find(({ machine }) => machine.ip === ip)?.incarnation,
      });
    });
    const trees = sharedTreesOf(folder);
    if (trees.length > 0)
      this.#shared = new SharedMounts(stage, {
        times: this.#parts.shell.times,
        trees,
        shell,
        machineOf: (name) => this.#node(name).machine,
        cachedReadsOf: (name) => this.#node(name).skipping?.sharedReads,
      });
    this.surveyor = new Surveyor({
      ...parts,
      tester: this.tester,
      base: parts.setUp?.value,
      hasKills: !isExcepted(folder, "kill", testMachine),
      stateAfter: (crash) => this.stateAfter(crash),
    });
    this.#firstState = this.surveyor.firstState();
    this.copy = parts.copy && new GuestCopy(parts.copy, this.tester.machine);
    this.#notes.disk.countIn(this.tester.machine.meter, "notes");
    this.#notes.disk.onChange = (change) => {
      this.#hasNewNote = true;
      const writer = this.nodes.map((node) => node.process && node.guest.kernel.running).find(Boolean);
      return (error) => {
        this.tester.noteStep(stepOf(change), error);
        this.ownLoad.history?.look(writer);
      };
    };
  }

  get survey(): Survey {
    const [{ hasServiceFailed }, { passes }, { folder }] = [this.ownLoad, this.ownLoad.record, this.#parts];
    const isInServer = [...placesOf(folder).values()].some(({ service }) => !clientsOf(folder).includes(service));
    const suite = passes.map(({ requests, output, failedTests }) => ({
      hasFailed: failedTests.length > 0,
      output,
      requests: requests.filter(({ peer, outcome }) => outcome !== "failed" && (isInServer || !peer.startsWith("127.")))
        .length,
    }));
    const mayFail = ({ node }: Point): boolean => !this.ownLoad.isJob(node);
    return {
      ...this.#survey,
      points: this.#survey.points.filter(mayFail),
      reads: this.#survey.reads.filter(mayFail),
      hasServiceFailed,
      suite,
      ...this.surveyor.answers,
    };
  }

  /** The machine of the commands. */
  get tester(): FolderNode {
    return this.#node(testMachine);
  }

  /** Whether no command has left a process behind. */
  get isIdle(): boolean {
    return this.#processNames().length === 0;
  }

  #processNames(): string[] {
    const processes = [...this.tester.guest.kernel.processes.values()];
    return processes.filter(({ liveThreads }) => liveThreads.length > 0).map(({ name }) => name);
  }

  clientsOf = () => [];
  allServe = () => ready(true);
  dialerAt = (ip: number) => (this.#nodeAt(ip).isStepOfSuite ? testMachine : undefined);
  decoderOf = () => messageDecoderOf(presentMask());

  /** The history begins at once, because a service may end while it waits for another. */
  start(): Work<undefined> {
    return computed(() => {
      for (const node of this.nodes) node.start();
      return undefined;
    });
  }

  /** The state of the commands' machine now, or after that crash. Undefined if it has objects of System V. */
  stateAfter(crash?: PointFault): MachineState | undefined {
    const { machine, guest } = this.tester;
    const { memory } = guest.kernel.files;
    const losesPower = crash?.by === "powerLoss";
    if (!losesPower && guest.kernel.boot.hasObjects) return undefined;
    const tree = losesPower ? machine.disk.tree.copy() : this.tester.treeAfterKill(crash);
    if (losesPower) this.tester.losePowerAt(crash, tree);
    return hashedState({
      wallMs: Math.ceil(machine.clock.wallNs / nsPerMs),
      disk: imageOf(tree),
      notes: imageOf(this.#notes.disk.tree),
      memory: imageOf(memory.disk.tree).filter(({ path }) =>
        losesPower ? isOfMachine(path) : !path.startsWith(`${sdkDirectory}/`),
      ),
    });
  }

  filesRead(): Pick<RunResult, "projectFiles"> {
    const { shell, setUp, shortCut, copy } = this.#parts;
    if (copy !== undefined) return { projectFiles: copy.source.used.stamps };
    if (shell.project === undefined || shortCut !== undefined) return {};
    const sources = [
      setUp,
      ...(this.#parts.initializations?.values() ?? []),
      ...this.nodes,
      this.#shared?.host,
    ].flatMap((it) => it?.sources ?? []);
    // A folder often tests an installed program, such as sqlite3.
    return { projectFiles: projectFilesOf(shell.project, sources, isExecutable) };
  }

  storyOf(history: readonly HistoryEvent[]): readonly StoryStep[] {
    const places = placesOf(this.#parts.folder);
    return storyOf(history, this.#stage.plan, [
      ...this.#stepsBeforeFaults,
      ...this.nodes.flatMap((node) => node.stepsAfterErrors),
    ]).map((step) => {
      const place = step.actor && !commandsIn(this.#stage.plan).sparesSuite && places.get(step.actor);
      return place ? { ...step, container: place.service } : step;
    });
  }

  damagedDisks(): ReadonlyMap<string, DirectoryNode> {
    const disks = this.nodes.map(({ name, damaged, machine }) => [name, (damaged ?? machine.disk.tree).root] as const);
    const shared = this.#shared?.changed;
    return new Map([
      ...disks,
      ["notes", this.#notes.directory],
      ...(shared ? [["shared-mounts", shared] as const] : []),
    ]);
  }

  close(): void {
    for (const node of this.nodes) node.endSurvivors(true);
    this.#notes.copies.close();
    this.#shared?.close();
  }

  #start(command: string, observer: CommandObserver): RunningCommand {
    const { folder, shell, copy } = this.#parts;
    const place = placesOf(folder).get(command);
    const container = folder.services.find(({ name }) => name === place?.service)?.container;
    if (place === undefined || container === undefined)
      return this.tester.startCommand(
        { ...shell, words: [join(copy ? commandsPath : folder.project ? projectCommandsPath : folder.path, command)] },
        observer,
      );
    const variables = {
      TEST_DIR: dirname(place.path),
      ...folder.variables,
      ...container.variables,
      ...(folder.project && folder.variables),
    };
    return this.#node(place.service).startCommand(
      commandIn({ ...container, words: [place.path], variables: suiteVariablesOf(folder, variables) }, "exec"),
      observer,
    );
  }

  *#setUp(first: Work): Work {
    const state = this.#firstState;
    if (state === undefined) {
      yield* first;
    } else {
      const { machine, guest } = this.tester;
      const { wallMs = firstWallUs / 1_000 } = commandsIn(this.#stage.plan);
      // The clock has the plan's date already.
      machine.clock.jump(state.wallMs - (wallMs - firstWallUs / 1_000));
      machine.disk.restore(state.disk);
      guest.kernel.files.memory.disk.restore(state.memory);
      this.#notes.disk.restore(state.notes);
      this.#stage.diskFaults.noteChange(testMachine);
    }
    for (const node of this.nodes) {
      this.#collectStores(node);
      node.machine.disk.tree.syncAll();
      this.#hasFilesOfSetUp ||=
        node !== this.tester && [...pathsBelow(node.machine.disk.tree.root)].some(([, { type }]) => type === "file");
      if (commandsIn(this.#stage.plan).destruction === "undone")
        this.#disksAfterSetUp.set(node, imageOf(node.machine.disk.tree));
      node.trail.take();
    }
    if (commandsIn(this.#stage.plan).destruction === "undone")
      this.#sharedAfterSetUp = this.#shared && imageOf(this.#shared.disk.tree);
    this.copy?.begin();
    this.isSetUp = true;
  }

  /** A run without faults lists what a power loss can leave of a service. */
  #withLosses(point: Point): Point {
    const node = this.#node(point.node);
    if (point.node === testMachine || point.during !== "drivers") return point;
    if (!hasDiskFaults(this.#parts.folder, point.node)) return point;
    this.#collectStores(node);
    if (!isFaultless(this.#stage.plan) || this.#listedLosses >= listedLosses.ofRun) return point;
    const { states } = crashStatesOf(node.machine.disk.tree, listedLosses.ofPoint);
    this.#listedLosses += states.length;
    return { ...point, losses: states };
  }

  #notePoint(point: Point): void {
    const { points } = this.#survey;
    points.push(this.#hasNewNote ? { ...point, followsNote: true } : point);
    this.#stage.budgets.meterOf(point.node).noteWork(eventsOfPoint);
    // A point in memory gets no power loss, so the next point stands in for it.
    if (!point.isInMemory) this.#hasNewNote = false;
    if (points.length > pointsMax)
      this.#stage.giveUp(`the run has more than ${pointsMax} points; let its commands do less`);
    if (point.node !== testMachine) return;
    // Each run does this, so a foreseen power loss finds the same unsynced writes as a real one.
    this.#collectStores(this.tester);
    this.copy?.notePoint(point);
    const hasDiskError = commandsIn(this.#stage.plan).pointFaults.some(
      (it) => it.during === point.during && isDiskError(it),
    );
    if (point.call === "end" && hasDiskError) this.tester.damaged = this.tester.machine.disk.tree.copy();
    if (this.#parts.folder.services.length === 0) this.surveyor.notePoint(point);
  }

  #holdThread(): () => void {
    const thread = this.tester.guest.kernel.current?.thread;
    if (thread !== undefined) thread.isHeld = true;
    return () => thread?.release();
  }

  #collectStores(node: FolderNode): void {
    if (node.process !== undefined) node.guest.kernel.files.collectStores();
    this.#notes.copies.collectAll();
  }

  #dropCache(node: FolderNode): void {
    const { tree } = node.machine.disk;
    for (const [path, file] of pathsBelow(tree.root)) {
      if (file.type !== "file" || file.content.failures === 0) continue;
      file.content.evict(wholeFile);
      node.tellAfterFault([`${path} is read from the disk again, which lacks the writes whose fsync failed`]);
    }
    node.damaged = tree.copy();
  }

  #destroyData(node: FolderNode, how: Destruction): void {
    if (this.copy !== undefined) return void this.copy.destroyResults(how);
    for (const { tree } of node.disks) destroyFiles(tree, how, commandsIn(this.#stage.plan).destroyedFiles);
    const image = this.#disksAfterSetUp.get(node);
    if (image !== undefined) node.machine.disk.restore(image);
    if (this.#sharedAfterSetUp !== undefined) this.#shared?.disk.restore(this.#sharedAfterSetUp);
    node.tellAfterFault([`all files are ${how}, to see whether the checks can fail`]);
  }

  #nodeAt(ip: number): FolderNode {
    const node = this.nodes.find(({ machine }) => machine.ip === ip);
    assert(node !== undefined, "each open connection is between two machines", ip);
    return node;
  }

  #node(name: string): FolderNode {
    const node = this.nodes.find((each) => each.name === name);
    assert(node !== undefined, "the plan has each machine of its folder", name);
    return node;
  }
}

function inverted(page: Uint8Array): Uint8Array {
  const words = new Int32Array(new Uint8Array(page).buffer);
  for (let at = 0; at < words.length; at++) words[at] = ~(words[at] ?? 0);
  return new Uint8Array(words.buffer);
}

function destroyFiles(tree: FileTree, how: Destruction, only: readonly string[] | undefined): void {
  for (const [path, node] of [...pathsBelow(tree.root)]) {
    if (how !== "overwritten" && node.type === "directory")
      for (const name of node.entries.keys()) if (!isOfMachine(`${path}/${name}`)) node.entries.delete(name);
    if (node.type !== "file" || how === "undone" || only?.includes(path) === false) continue;
    for (const [offset, page] of [...node.content.storedPages()])
      tree.store(node, offset, inverted(page).subarray(0, node.content.size - offset));
  }
}
