-- SPDX-License-Identifier: GPL-2.0-or-later
--
-- The HAProxy action lua.redis-ha-hold, which holds a new connection while its backend has no
-- primary, and refuses it if that backend is full. hold.c lists those backends.
-- Each of HAProxy's threads runs its own copy. The script uses none of the libraries that
-- tune.lua.openlibs can remove, and works with either tune.lua.bool-sample-conversion.
--
-- HAProxy's own means cannot do this:
--
-- - A `tcp-request content` rule on nbsrv() is evaluated again only when the client sends data or
--   inspect-delay ends, not when a server comes up.
-- - `retries` wait for up to a second after a refusal, and end when no server is up. A very short
--   `timeout connect` would break distant nodes.
-- - `option abortonclose` also hits clients that half-close while the primary is healthy.
--
-- The action reads only HAProxy's own state, so it depends on neither haproxy-watch nor Corosync.
-- If it raises an error, HAProxy forwards the connection. Statistics are expensive and built for
-- each thread, so an idle thread reads them rarely, and a stopping worker can take that long to
-- exit.
--
-- A held connection is closed after 15 s, at a reload or a stop, and when its client half-closes or
-- sends more than tune.bufsize. Nothing that it has sent is forwarded then. A new one is closed at
-- once if the backend is full, or if half of maxconn is held. One for a primary whose loss has not
-- been noticed yet is closed after `timeout connect`. The read port holds its connections too if it
-- falls back on the primary.
--
-- One race remains. The kernel closes the sockets of a dying process one by one, so a client that
-- shares its busy CPU can reconnect before the idle connection is closed, and is then reset.

local HOLD_MS = 15000        -- This must be less than the section's inspect-delay.
local POLL_MS = 2
local HELD_PER_POLL_MS = 20  -- The interval grows by 1 ms for this many, to limit the CPU load.
local FIRST_CHECKS_MS = 1000 -- A new worker considers every server up until it has been checked.
local SUSPECT_MS = 2000      -- After this, only the health check decides whether a server is up.
local RECONNECT_MS = 5
local REVIEW_MS = 100        -- A new connection is judged by statistics of at most this age.
local IDLE_REVIEW_MS = 1000  -- Without new connections, a thread reads them at most this often.
local MS_PER_THREAD = 80     -- With many threads, it is this long for each.
local REJECTED_MS = 1000
local SILENT_REJECTIONS = 3  -- This many short connections in a row are not a crash.
local SPARE_DIVISOR = 128    -- This part of maxconn stays free, so that HAProxy can refuse clients.
local IDLE_TIMEOUT_S = 86400

local monitors = {} -- By backend: {backend, primary, link, closed_server, closed_ms, limit, ...}.
local held = {count = 0}
local started_ms

local function now_ms()
    local now = core.now()
    return now.sec * 1000 + now.usec // 1000
end

-- Returns true if less than `duration_ms` have passed since `start_ms`, which may be nil.
local function is_within(start_ms, duration_ms)
    if not start_ms then return false end
    local elapsed_ms = now_ms() - start_ms
    return -duration_ms < elapsed_ms and elapsed_ms < duration_ms
end

local function max(a, b)
    return a > b and a or b
end

local function is_true(sample)
    return sample == true or sample == 1
end

---- Detecting a crash ----
--
-- Clients reconnect within a millisecond of a crash, before the server can be marked down, and
-- would be refused. An idle connection to the primary is closed together with theirs. From then on
-- the server is suspect, until it accepts a connection again.

local function is_stopping()
    return core.get_info().Stopping ~= 0
end

local function gets_connections(server)
    local stats = server:get_stats()
    -- A server that is going down has a status such as "UP 1/3".
    local is_up = ('UP' <= stats.status and stats.status < 'UQ') or stats.status == 'no check'

    return is_up and stats.weight > 0
end

-- Returns the name of the only server that gets new connections, or nil.
local function find_primary(backend)
    local primary
    for name, server in pairs(core.backends[backend].servers) do
        if gets_connections(server) then
            if primary then return nil end
            primary = name
        end
    end
    return primary
end

-- Connects to the primary and waits. Returns true if the primary has closed the connection.
local function await_close(monitor, link)
    link.socket, link.is_connected = core.tcp(), false
    link.socket:settimeout(IDLE_TIMEOUT_S)
    if not link.socket:connect(link.address) then return false end
    link.is_connected, monitor.closed_ms = true, nil
    if not link.socket:receive(1) then return monitor.link == link end
    core.msleep(REJECTED_MS) -- The server is alive and rejects clients, as it does at maxclients.
    return false
end

local function disconnect(monitor)
    local socket = monitor.link.socket

    monitor.link = nil
    if socket then socket:close() end
end

-- Keeps the idle connection open. This is a task of its own because connect() can take seconds.
local function run_link(monitor, link)
    local short_lived = 0

    while monitor.link == link do
        local began_ms = now_ms()
        local ok, was_closed = pcall(await_close, monitor, link)

        if monitor.link ~= link then return end
        if not (ok and was_closed) then return disconnect(monitor) end
        link.socket:close()
        short_lived = is_within(began_ms, REVIEW_MS) and short_lived + 1 or 0
        if short_lived >= SILENT_REJECTIONS then
            core.msleep(REJECTED_MS) -- With TLS, a server at maxclients closes without a reply.
        else
            monitor.closed_server, monitor.closed_ms = link.server, now_ms()
            core.msleep(RECONNECT_MS)
        end
    end
end

-- Moves the idle connection to the current primary. While the server is suspect, a connection
-- attempt is started again, because HAProxy would wait a second after a refusal.
--
-- The connection stays open while there is no primary. At maxclients, closing it would let the next
-- health check pass, and the server would go up and down. It is renewed afterwards, because the
-- server's node may have rebooted.
local function review_link(monitor)
    local server, link = find_primary(monitor.backend), monitor.link
    local is_refused = link and not link.is_connected and is_within(monitor.closed_ms, SUSPECT_MS)
    local has_changed = server ~= monitor.primary

    monitor.primary = server
    if not server then return end

    -- The port changes when synchronous mode is turned on or off.
    local address = core.backends[monitor.backend].servers[server]:get_addr()
    if link and (has_changed or is_refused or address ~= link.address) then disconnect(monitor) end
    if monitor.link then return end
    link = {server = server, address = address}
    monitor.link = link
    core.register_task(function() run_link(monitor, link) end)
end

-- Sets the most connections that the backend may have. At its own limits, HAProxy would make a
-- client wait.
local function review_limit(monitor)
    local backend, info = core.backends[monitor.backend], core.get_info()
    local free = info.Maxconn - info.Maxconn // SPARE_DIVISOR - info.CurrConns
    local of_server = monitor.primary and backend.servers[monitor.primary]:get_stats().slim

    monitor.limit = backend:get_stats().scur + free
    if of_server and of_server < monitor.limit then monitor.limit = of_server end
end

-- haproxy-watch sets all weights to 0 in a standby cluster, where no primary is to be expected.
local function is_standby(backend)
    for _, server in pairs(core.backends[backend].servers) do
        if server:get_weight() > 0 then return false end
    end
    return true
end

local function review_if_due(monitor)
    if is_within(monitor.reviewed_ms, REVIEW_MS) then return end
    monitor.reviewed_ms = now_ms()
    review_link(monitor)
    review_limit(monitor)
    monitor.is_standby = is_standby(monitor.backend)
end

-- Returns true if the idle connection is where it belongs. This costs less than review_link().
local function is_linked(monitor)
    local link = monitor.link
    local server = link and core.backends[monitor.backend].servers[link.server]

    if not (server and link.is_connected and link.server == monitor.primary) then return false end
    return server:get_addr() == link.address and gets_connections(server)
end

-- A thread needs its idle connection before its first client arrives.
local function run_monitor(monitor)
    local interval_ms = max(IDLE_REVIEW_MS, MS_PER_THREAD * core.get_info().Nbthread)

    while not is_stopping() do
        if not is_linked(monitor) then review_link(monitor) end
        core.msleep(interval_ms)
    end
    if monitor.link then disconnect(monitor) end -- It would keep the worker running.
end

local function is_suspect(txn, backend)
    local monitor = monitors[backend]
    if not monitor or not is_within(monitor.closed_ms, SUSPECT_MS) then return false end
    return is_true(txn.f:srv_is_up(backend .. '/' .. monitor.closed_server))
end

local function is_full(txn, backend)
    local limit = monitors[backend] and monitors[backend].limit
    -- In a listen section, this connection does not count for the backend yet.
    local uncounted = txn.f:fe_id() == txn.f:be_id() and 1 or 0

    return limit and txn.f:be_conn(backend) + uncounted > limit
end

---- Holding ----

-- Counts a connection as held. Returns false if half of maxconn is held already.
local function admit(txn)
    if not held.limit then
        local info = core.get_info()
        held.limit = max(info.Maxconn // 2 // info.Nbthread, 1)
    end
    -- HAProxy may end a session without calling the action again, which leaves it counted.
    if not is_within(held.last_ms, 2 * HOLD_MS) then held.count = 0 end
    if held.count >= held.limit then return false end
    held.count, held.last_ms = held.count + 1, now_ms()
    txn:set_priv(held.last_ms)
    return true
end

local function release(verdict)
    held.count = max(held.count - 1, 0)
    return verdict
end

-- Returns false if the client has closed. Behind a full buffer, HAProxy would not notice that.
local function is_client_waiting(txn)
    return txn.req:may_recv() and not txn.req:is_full()
end

local function wait()
    act.wake_time(POLL_MS + held.count // HELD_PER_POLL_MS)
    return act.YIELD
end

-- HAProxy calls this for each new connection, and again after each wait().
local function hold(txn)
    local backend = txn.f:be_name()
    -- A stopping worker is not notified of the next primary, and may not see the current one. HAProxy
    -- itself closes the connection if there is no server.
    local cannot_hold = is_true(txn.f:stopping())

    if monitors[backend] and not cannot_hold then review_if_due(monitors[backend]) end

    local servers = txn.f:nbsrv(backend)
    local has_primary = servers > 0 and not is_suspect(txn, backend)
    local held_since_ms = txn:get_priv()
    local is_new = not held_since_ms or is_within(held_since_ms, REVIEW_MS)

    if servers == 0 and monitors[backend] and monitors[backend].is_standby then
        return held_since_ms and release(act.DENY) or act.DENY
    end
    if not held_since_ms and is_full(txn, backend) then return act.DENY end
    -- Such a client cannot be held. The server may be healthy, so it gets what it would have anyway.
    if servers == 1 and not has_primary and is_new and not is_client_waiting(txn) then
        return held_since_ms and release(act.CONTINUE) or act.CONTINUE
    end
    if held_since_ms then
        if not is_client_waiting(txn) then return release(act.DENY) end
        if has_primary then return release(act.CONTINUE) end
        if cannot_hold then return release(act.CONTINUE) end
        return is_within(held_since_ms, HOLD_MS) and wait() or release(act.DENY)
    end
    if cannot_hold then return act.CONTINUE end
    if not has_primary then
        return is_client_waiting(txn) and admit(txn) and wait() or act.DENY
    end
    if servers > 1 and is_within(started_ms, FIRST_CHECKS_MS) and is_client_waiting(txn) then
        return wait()
    end
    return act.CONTINUE
end

-- HAProxy 2.6 passes no arguments to a script, but has all libraries.
local function list_backends(...)
    local backends = {...}

    if #backends > 0 or not (os and string) then return backends end
    for backend in os.getenv('REDIS_HA_HOLD'):gmatch('[^,]+') do backends[#backends + 1] = backend end
    return backends
end

core.register_action('redis-ha-hold', {'tcp-req'}, hold)
core.register_task(function() started_ms = now_ms() end)
for _, backend in ipairs(list_backends(...)) do
    local monitor = {backend = backend}
    monitors[backend] = monitor
    core.register_task(function() run_monitor(monitor) end)
end
