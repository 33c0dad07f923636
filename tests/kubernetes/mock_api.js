// mock_api.js OBJECTS KUBECONFIG PORT answers Helm's lookups from a JSON array of objects, which it reads
// again for each request. It writes KUBECONFIG when it listens. With the port 0, the kernel chooses one.
'use strict';
const fs = require('fs');
const http = require('http');

const [objectsFile, kubeconfig, port] = process.argv.slice(2);
const KINDS = {
    'v1': ['ConfigMap', 'Secret', 'Service', 'ServiceAccount'],
    'apps/v1': ['StatefulSet'],
    'batch/v1': ['Job'],
    'policy/v1': ['PodDisruptionBudget'],
    'rbac.authorization.k8s.io/v1': ['ClusterRole', 'ClusterRoleBinding', 'Role', 'RoleBinding'],
};
const pluralOf = (kind) => kind.toLowerCase() + 's';

// These pages tell a client which kinds of objects exist.
const PAGES = {
    '/version': { major: '1', minor: '34', gitVersion: 'v1.34.0' },
    '/api': { kind: 'APIVersions', versions: ['v1'] },
    '/apis': { kind: 'APIGroupList', groups: [] },
};
for (const [groupVersion, kinds] of Object.entries(KINDS)) {
    const isCore = groupVersion === 'v1';
    const resources = kinds.map((kind) => ({ name: pluralOf(kind), kind, namespaced: !kind.startsWith('Cluster') }));
    PAGES[(isCore ? '/api/' : '/apis/') + groupVersion] = { kind: 'APIResourceList', groupVersion, resources };
    if (!isCore)
        PAGES['/apis'].groups.push({ name: groupVersion.split('/')[0], versions: [{ groupVersion, version: 'v1' }] });
}

// Returns the answer for a path, or undefined if nothing is there.
function find(path) {
    if (path in PAGES)
        return PAGES[path];

    const [, plural, name] = /\/namespaces\/default\/([a-z]+)\/?(.*)$/.exec(path) || [];
    if (!plural)
        return undefined;
    const items = JSON.parse(fs.readFileSync(objectsFile, 'utf8')).filter((object) => pluralOf(object.kind) === plural);
    return name ? items.find((object) => object.metadata.name === name) : { apiVersion: 'v1', kind: 'List', items };
}

const server = http.createServer((request, response) => {
    const answer = find(request.url.split('?')[0]);
    response.writeHead(answer ? 200 : 404, { 'Content-Type': 'application/json' });
    response.end(JSON.stringify(answer || { apiVersion: 'v1', kind: 'Status', status: 'Failure', reason: 'NotFound', code: 404 }));
});

server.listen(Number(port), '127.0.0.1', () => {
    const config = {
        clusters: [{ name: 'mock', cluster: { server: `http://127.0.0.1:${server.address().port}` } }],
        contexts: [{ name: 'mock', context: { cluster: 'mock' } }],
        'current-context': 'mock',
    };
    fs.writeFileSync(kubeconfig, JSON.stringify(config), { mode: 0o600 });
});
