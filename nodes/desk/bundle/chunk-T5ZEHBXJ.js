function t(e){return e.cluster_version>=15}function s(e){return e.cluster_version>=15}export{t as a,s as b};
