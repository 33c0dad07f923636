/* Learned by heart (raft/README.md, L1 to L2). */
/* The folder of votes.md defines one of these once and another twice (votes.md, V1, V2, V3). */
int long_note(void);
